# frozen_string_literal: true

require "test_helper"

# An ordinary test, which knows nothing about holdover.
class PaymentTest < ActionDispatch::IntegrationTest
  test "an order is charged" do
    post pay_order_path(Order.create!(cents: 1200))
    assert_equal({ "charged" => 1200 }, response.parsed_body)
  end
end
