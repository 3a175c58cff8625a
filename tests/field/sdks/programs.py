"""Correct programs on real SDKs. BUG removes a safeguard. They name real APIs, so run them only in holdover."""

import contextlib
import json
import os
import socket
import sys
import time
import uuid
from http.client import HTTPException

BUG = bool(os.environ.get("BUG"))


def retry(errors, attempt, *arguments, **keywords):
    while True:
        with contextlib.suppress(errors):
            return attempt(*arguments, **keywords)
        time.sleep(1)


def at_most_once(errors, attempt):
    with contextlib.suppress(errors):
        return retry(errors, attempt) if BUG else attempt()


def rounds():
    """A lost request may still land, so a reconciler keeps looking."""
    for _ in range(6):
        yield
        time.sleep(40)


def stripe_sdk():
    import stripe

    stripe.api_key, stripe.max_network_retries = "sk_test_dummy", 0
    return stripe, lambda *arguments, **keywords: retry(stripe.StripeError, *arguments, **keywords)


def equal_purchases():
    stripe, call = stripe_sdk()
    for order in ("a", "b"):
        call(stripe.PaymentIntent.create, amount=5, currency="usd", idempotency_key=None if BUG else order)


def chained_objects():
    stripe, call = stripe_sdk()
    customer = call(stripe.Customer.create, name="Ann", idempotency_key=str(uuid.uuid4()))
    key = None if BUG else str(uuid.uuid4())
    intent = call(stripe.PaymentIntent.create, amount=5, customer=customer.id, idempotency_key=key)
    call(stripe.PaymentIntent.confirm, intent.id)
    call(stripe.Customer.modify, customer.id, metadata={"paid": intent.id})


def compensating_refund():
    stripe, call = stripe_sdk()
    kept = call(stripe.Charge.create, amount=5, currency="usd")
    for _ in rounds():
        for charge in call(stripe.Charge.list).data:
            if charge.id != kept.id and not BUG:
                call(stripe.Refund.create, charge=charge.id, idempotency_key=charge.id)


def timestamped_message():
    from slack_sdk import WebClient
    from slack_sdk.errors import SlackApiError

    slack, errors = WebClient("xoxb-dummy", retry_handlers=[]), (SlackApiError, OSError, HTTPException)
    kept = retry(errors, lambda: slack.chat_postMessage(channel="C1", text=f"Deployed at {time.ctime()}"))
    for _ in rounds():
        for message in retry(errors, slack.conversations_history, channel="C1")["messages"]:
            if message["ts"] != kept["ts"] and not BUG:
                retry(errors, slack.chat_delete, channel="C1", ts=message["ts"])


def aws(service):
    import boto3
    from botocore.config import Config
    from botocore.exceptions import BotoCoreError, ClientError

    config = Config(retries={"total_max_attempts": 1}, s3={"addressing_style": "path"})
    session = boto3.Session("dummy", "dummy", region_name="eu-west-1")
    return session.client(service, config=config), (BotoCoreError, ClientError)


def timestamped_upload():
    s3, errors = aws("s3")

    def upload():
        name = f"{uuid.uuid4() if BUG else 'daily'}.json"
        s3.put_object(Bucket="reports", Key=name, Body=json.dumps({"at": time.time()}))
        assert json.load(s3.get_object(Bucket="reports", Key=name)["Body"])["at"]

    retry(errors, upload)


def two_writers():
    s3, errors = aws("s3")
    colour = "blue" if socket.gethostname().endswith("1") else "green"
    retry(errors, s3.put_object, Bucket="settings", Key="colour", Body=colour)


def queued_message():
    sqs, errors = aws("sqs")
    message = {"QueueUrl": "https://sqs.eu-west-1.amazonaws.com/1/orders.fifo", "MessageBody": "order 7"}
    # SQS forgets an id after five minutes, and a request may be under way for some of that time.
    deadline = time.monotonic() + 90

    def send():
        if time.monotonic() < deadline:
            sqs.send_message(**message, MessageDeduplicationId=str(uuid.uuid4() if BUG else 7))

    retry(errors, send)


def written_mail():
    import openai
    from python_http_client import HTTPError
    from sendgrid import Mail, SendGridAPIClient

    complete = openai.OpenAI(api_key="dummy", timeout=20).chat.completions.create
    answer = retry(openai.APIError, complete, model="small", messages=[{"role": "user", "content": "Thank Ann"}])
    mail = Mail("shop@example.com", "ann@example.com", "Thanks", answer.choices[0].message.content)
    sendgrid = SendGridAPIClient("dummy")
    # Without this, the SDK waits for ever, even if sockets have a default timeout.
    sendgrid.client.timeout = 20
    at_most_once((HTTPError, OSError, HTTPException), lambda: sendgrid.send(mail))


def one_time_code():
    from twilio.base.exceptions import TwilioException
    from twilio.http.http_client import TwilioHttpClient
    from twilio.rest import Client

    messages = Client("AC1", "dummy", http_client=TwilioHttpClient(timeout=20)).messages
    at_most_once((TwilioException, OSError), lambda: messages.create("+15550100", body=f"Code {uuid.uuid4().hex[:6]}"))


def searched_issue():
    from github import Auth, Github, GithubException

    github, errors = Github(auth=Auth.Token("dummy"), retry=None, lazy=True), (GithubException, OSError)
    repository = github.get_repo("shop/site")
    for _ in range(2):
        if not retry(errors, lambda: list(repository.get_issues())):
            at_most_once(errors, lambda: repository.create_issue("The build fails"))
            time.sleep(200)


def archived_page():
    import httpx
    from notion_client import Client
    from notion_client.errors import HTTPResponseError, RequestTimeoutError

    notion, errors = Client(auth="dummy"), (HTTPResponseError, RequestTimeoutError, httpx.HTTPError)
    kept = retry(errors, notion.pages.create, parent={"page_id": "home"}, properties={"title": "Minutes"})
    for _ in rounds():
        for page in retry(errors, notion.search, query="Minutes")["results"]:
            if page["id"] != kept["id"] and not BUG:
                retry(errors, notion.pages.update, page["id"], in_trash=True)


globals()[sys.argv[1]]()
