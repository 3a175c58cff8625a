# frozen_string_literal: true

Rails.application.routes.draw do
  post "orders/:id/pay", to: "orders#pay", as: :pay_order
end
