# The job as a worker of Sidekiq.
require "sidekiq"

class Complete
  include Sidekiq::Worker

  def perform(order)
    Sidekiq.redis do |store|
      store.multi do |writes|
        writes.hset("order:#{order}", "state", "done")
        writes.srem("open", order)
      end
    end
  end
end
