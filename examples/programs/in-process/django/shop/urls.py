"""Charges an order. Without a key, a repeated request charges it again."""

import os

import requests
from django.http import HttpRequest, JsonResponse
from django.shortcuts import get_object_or_404
from django.urls import path

from shop.models import Order

CHARGES = "http://payments/charges"


def pay(_request: HttpRequest, number: int) -> JsonResponse:
    order = get_object_or_404(Order, pk=number)
    headers = {"Idempotency-Key": f"order-{number}"} if "FIXED" in os.environ else {}
    charge = {"order": number, "cents": order.cents}
    response = requests.post(CHARGES, json=charge, headers=headers, timeout=10)
    response.raise_for_status()
    return JsonResponse({"charged": order.cents})


urlpatterns = [path("orders/<int:number>/pay", pay)]
