"""Starts or resumes the same two steps as a graph, and as tasks of the functional API."""

import os
import sys
import time
from typing import TypedDict

from langgraph.checkpoint.postgres import PostgresSaver
from langgraph.func import entrypoint, task
from langgraph.graph import START, StateGraph


class State(TypedDict):
    step: int


def work(kind, step):
    print(f"event={kind} step={step}", flush=True)
    time.sleep(1)
    return {"step": step}


def graph(saver):
    steps = [("charge", lambda _: work("node", 1)), ("ship", lambda _: work("node", 2))]
    return StateGraph(State).add_sequence(steps).add_edge(START, "charge").compile(saver)


def tasks(saver):
    work_task = task(work)

    @entrypoint(checkpointer=saver)
    def order(_):
        work_task("task", 1).result()
        return work_task("task", 2).result()

    return order


with PostgresSaver.from_conn_string(os.environ["DATABASE_URL"]) as saver:
    if sys.argv[1] == "setup":
        saver.setup()
        sys.exit()
    for name in sys.argv[1:]:
        workflow = {"graph": graph, "tasks": tasks}[name](saver)
        config = {"configurable": {"thread_id": name}}
        print(f"event=started workflow={name}", flush=True)
        start = None if saver.get_tuple(config) else {"step": 0}
        workflow.invoke(start, config, durability="sync")
        if workflow.get_state(config).values == {"step": 2}:
            print(f"event=finished workflow={name}", flush=True)
