# frozen_string_literal: true

require "rails"
require "active_record/railtie"
require "action_controller/railtie"
require "rails/test_unit/railtie"

module Shop
  class Application < Rails::Application
    config.load_defaults 6.1
    config.api_only = true
    config.eager_load = false
    config.cache_classes = true
    config.secret_key_base = "example"
    config.logger = Logger.new($stderr, level: :warn)
    config.log_level = :warn
  end
end
