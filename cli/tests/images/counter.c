// A durable counter and its client, for `.ci/suites/images`.
#include <fcntl.h>
#include <netdb.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <unistd.h>

static int open_socket(const char *host) {
    struct addrinfo hints = {.ai_flags = AI_PASSIVE, .ai_family = AF_INET, .ai_socktype = SOCK_STREAM}, *found;
    if (getaddrinfo(host, "7000", &hints, &found)) return -1;
    int own = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    struct timeval timeout = {.tv_sec = 2};
    setsockopt(own, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (host) setsockopt(own, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    int failed = host ? connect(own, found->ai_addr, found->ai_addrlen)
                      : bind(own, found->ai_addr, found->ai_addrlen) || listen(own, 8);
    freeaddrinfo(found);
    if (failed) close(own);
    return failed ? -1 : own;
}

static int serve(void) {
    struct stat directory;
    // PostgreSQL makes the same checks.
    if (getuid() == 0 || stat("/data", &directory) || directory.st_uid != getuid()) return puts("wrong owner"), 1;
    int file = open("/data/count", O_RDWR), listener = open_socket(NULL);
    long count = 0;
    if (file < 0 || listener < 0 || pread(file, &count, sizeof count, 0) < 0) return 1;
    for (;;) {
        int peer = accept(listener, NULL, NULL);
        char request;
        struct timeval timeout = {.tv_sec = 2};
        setsockopt(peer, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
        if (read(peer, &request, 1) == 1) {
            count++;
            if (pwrite(file, &count, sizeof count, 0) != sizeof count || fsync(file)) return 1;
            if (write(peer, &count, sizeof count) < 0) perror("write");
        }
        close(peer);
    }
}

int main(int count, char **arguments) {
    signal(SIGPIPE, SIG_IGN);
    if (count == 1) return serve();
    for (int answers = 0; answers < 4; sleep(1)) {
        int server = open_socket(arguments[1]);
        long value;
        if (write(server, "+", 1) == 1 && recv(server, &value, sizeof value, MSG_WAITALL) == sizeof value) {
            dprintf(1, "{\"event\": \"counted\", \"value\": %ld}\n", value);
            answers++;
        }
        close(server);
    }
}
