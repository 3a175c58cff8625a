# frozen_string_literal: true

# Tells holdover which line of the application causes each write to a socket. See `mod.rs`.
#
# It requires nothing, because Bundler rejects a default gem that is already active in another version.
module HoldoverSourceLines
  ANNOUNCEMENT_OFFSET = 0x686f6c646f76
  LIBRARY_PATH = %r{/gems/|/lib/ruby/|\A/usr/(share|lib)/}.freeze
  START_DIRECTORY = Dir.pwd.chomp("/").freeze
  # A script such as bin/worker has none.
  SOURCE_EXTENSIONS = [".rb", ".ru", ".rake", ""].freeze

  # For each class: the names of the methods that write, and the way to its socket.
  WRITERS = {
    "BasicSocket" => [/\A(write|write_nonblock|syswrite|send|sendmsg|sendmsg_nonblock)\z/, :itself],
    "OpenSSL::SSL::SSLSocket" => [/\A(write|write_nonblock|syswrite)\z/, :to_io],
    "PG::Connection" => [/\A(async_|sync_|send_)?(exec|query|prepare)(_params|_prepared)?\z/, :socket_io]
  }.freeze

  CALLER_DISTANCE_MAX = 5

  # A class may redefine `name`.
  NAME = Module.instance_method(:name)

  class << self
    # Announces the caller's line for the writes of the block.
    def during(connection, accessor)
      announce(connection, accessor, origin)
      yield
    ensure
      announce(connection, accessor, "")
    end

    def follow(owner)
      pattern, accessor = WRITERS[NAME.bind(owner).call]
      return if pattern.nil? || (@followed ||= []).include?(owner)

      @followed << owner
      wrapper = Module.new
      owner.instance_methods.grep(pattern).each do |name|
        wrapper.define_method(name) do |*arguments, &block|
          HoldoverSourceLines.during(self, accessor) { super(*arguments, &block) }
        end
        wrapper.send(:ruby2_keywords, name)
      end
      owner.prepend(wrapper)
    end

    private

    def origin
      near = caller_locations.drop_while { |frame| !application?(frame.absolute_path) }.first(1 + CALLER_DISTANCE_MAX)
      own = near.select { |frame| application?(frame.absolute_path) }.uniq { |frame| [frame.absolute_path, frame.lineno] }
      parts = own.flat_map { |frame| [frame.absolute_path, frame.lineno, frame.base_label, frame.absolute_path] }
      parts.map { |part| part.to_s.b }.join("\0")
    end

    def application?(path)
      return false if path.nil? || path == __FILE__ || !path.start_with?("/") || LIBRARY_PATH.match?(path)

      SOURCE_EXTENSIONS.include?(File.extname(path)) && !vendored?(path)
    end

    # Only the top of a project has its libraries: app/services/vendor is the application's own.
    def vendored?(path)
      parent, separator, = path.partition("/vendor/")
      return false if separator.empty?

      (@roots ||= {}).fetch(parent) { @roots[parent] = parent == START_DIRECTORY || File.exist?("#{parent}/Gemfile") }
    end

    def announce(connection, accessor, text)
      connection.public_send(accessor).pwrite("#{text}\0", ANNOUNCEMENT_OFFSET)
    rescue StandardError
      # The connection is closed, which the application finds out for itself.
      nil
    end
  end

  TracePoint.new(:end) { |point| follow(point.self) }.enable
end
