#!/bin/sh
#SBATCH --nodes=8 --ntasks-per-node=1 --exclusive --mem=0
export HOSTS="hosts-$SLURM_JOB_ID.txt"
scontrol show hostnames "$SLURM_JOB_NODELIST" | sed 's/$/:7400/' > "$HOSTS"
if [ -e search.states ]; then export RESUME=--resume; fi
srun --wait=0 sh -c 'exec mpcal-build verify --hosts "$HOSTS" --process "$SLURM_PROCID" \
  --checkpoint search.states $RESUME MC.tla'
