# frozen_string_literal: true

# Sends the requests of integration tests to SERVER_URL: `bin/rails test test/remote.rb test/integration`.
require "net/http"
require "test_helper"

# The server sees only committed rows.
ActionDispatch::IntegrationTest.use_transactional_tests = false

Rails.application.define_singleton_method(:call) do |env|
  env.reverse_merge!(env_config)
  request = Rack::Request.new(env)
  fields = env.select { |name, _| name.start_with?("HTTP_") || name == "CONTENT_TYPE" }
  headers = fields.compact.to_h { |name, value| [name.delete_prefix("HTTP_").tr("_", "-"), value.to_s] }
  server = URI(ENV.fetch("SERVER_URL"))
  answer = Net::HTTP.start(server.host, server.port, max_retries: 0) do |http|
    http.send_request(request.request_method, request.fullpath, request.body&.read.presence, headers)
  end
  fields = answer.to_hash.except("transfer-encoding").transform_values { |values| values.join("\n") }
  [answer.code.to_i, fields, [answer.body.to_s]]
end
