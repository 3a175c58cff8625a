import { app } from "./shop.js";

app.listen(8000);
