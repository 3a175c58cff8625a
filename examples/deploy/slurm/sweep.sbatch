#!/bin/bash
# One shard per array task. The arguments are those of `holdover sweep`, and must include --store.
# To repeat shards 3 and 7 of 16: HOLDOVER_SHARD_COUNT=16 sbatch --array=3,7 sweep.sbatch ...
#SBATCH --job-name=holdover
#SBATCH --array=1-16
#SBATCH --cpus-per-task=2
#SBATCH --output=holdover-%A-%a.log
#SBATCH --open-mode=append
#SBATCH --requeue
shard=(--shard auto)
for argument in "$@"; do
  case $argument in --shard | --shard=*) shard=() ;; esac
done
if [ ${#shard[@]} = 0 ] && [ "${SLURM_ARRAY_TASK_COUNT:-1}" != 1 ]; then
  echo "--shard would give every task the same shard; omit it, or submit with --array=1" >&2
  exit 2
fi
exec holdover sweep "${shard[@]}" --jobs "$SLURM_CPUS_PER_TASK" "$@"
