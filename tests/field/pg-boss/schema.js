// Prints the schema, so that it is installed once instead of in every run.
import { getConstructionPlans } from "pg-boss";

console.log(getConstructionPlans("pgboss"));
