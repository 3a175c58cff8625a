# frozen_string_literal: true

require "net/http"

# Charges an order. Without a key, a repeated request charges it again.
class OrdersController < ActionController::API
  def pay
    order = Order.find(params[:id])
    headers = { "Content-Type" => "application/json" }
    headers["Idempotency-Key"] = "order-#{order.id}" if ENV.key?("FIXED")
    charge = { order: order.id, cents: order.cents }
    Net::HTTP.post(URI("http://payments/charges"), charge.to_json, headers).value
    render json: { charged: order.cents }
  end
end
