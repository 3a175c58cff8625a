"""Usage: programs.py FUNCTION. Each uses an SDK as its documentation does. Run them only inside holdover."""

import asyncio
import sys
from typing import Any

PROMPT = "Refund order 7."
refunds: list[int] = []


def refund(order: int, reason: str) -> str:
    """Refunds an order."""
    refunds.append(order)
    return f"Refunded, because {reason}"


def check(answer: object) -> None:
    assert refunds == [7], refunds
    assert "stand-in" in str(answer), answer
    refunds.clear()


def agents() -> None:
    import agents as sdk
    from openai import AsyncOpenAI, OpenAI
    from pydantic import BaseModel

    class Outcome(BaseModel):
        summary: str
        is_done: bool

    async def run() -> None:
        for model in [None, sdk.OpenAIChatCompletionsModel("gpt-4.1", AsyncOpenAI())]:
            agent = sdk.Agent(name="support", model=model, tools=[sdk.function_tool(refund)])
            first = await sdk.Runner.run(agent, PROMPT)
            check(first.final_output)
            if not model:
                check((await sdk.Runner.run(agent, PROMPT, previous_response_id=first.last_response_id)).final_output)
            streamed = sdk.Runner.run_streamed(agent.clone(output_type=Outcome), PROMPT)
            async for _ in streamed.stream_events():
                pass
            check(streamed.final_output.summary)

    asyncio.run(run())
    client = OpenAI()
    assert len(client.embeddings.create(model="text-embedding-3-small", input="a").data[0].embedding) == 1536
    assert list(client.models.list())


def langgraph() -> None:
    from langchain_anthropic import ChatAnthropic
    from langchain_openai import ChatOpenAI
    from langgraph.prebuilt import create_react_agent

    for is_streamed in [False, True]:
        models: list[Any] = [
            ChatOpenAI(model="gpt-4.1", streaming=is_streamed),
            ChatAnthropic(model="claude-sonnet-4-5", streaming=is_streamed),
        ]
        for model in models:
            check(create_react_agent(model, [refund]).invoke({"messages": [("user", PROMPT)]})["messages"][-1].content)


def django() -> None:
    from django.conf import settings
    from django.core import mail

    settings.configure(EMAIL_HOST="smtp.sendgrid.net", EMAIL_HOST_USER="apikey", EMAIL_HOST_PASSWORD="dummy")
    for port in [25, 465, 587]:
        settings.EMAIL_PORT, settings.EMAIL_USE_SSL, settings.EMAIL_USE_TLS = port, port == 465, port == 587
        assert mail.send_mail(f"Port {port}", "Grüße", "a@a.example", ["b@b.example"], html_message="<p>Hi</p>")


globals()[sys.argv[1]]()
print("event=finished")
