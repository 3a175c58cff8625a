// Prints the result of every short sequence of changes of ids. It must start as root.
#define _GNU_SOURCE
#include <errno.h>
#include <grp.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

enum { CHANGES = 12 };

static int change(int which) {
    gid_t groups[] = {7, 8};
    switch (which) {
    case 0: return setuid(0);
    case 1: return setuid(5);
    case 2: return setuid(6);
    case 3: return setreuid(5, -1);
    case 4: return setreuid(-1, 6);
    case 5: return setreuid(0, 0);
    case 6: return setresuid(5, 6, 0);
    case 7: return setresuid(-1, 5, -1);
    case 8: return setgid(7);
    case 9: return setregid(-1, 8);
    case 10: return setresgid(7, 8, -1);
    default: return setgroups(2, groups);
    }
}

int main(void) {
    if (setgroups(0, NULL)) return 1;
    for (int pair = 0; pair < CHANGES * CHANGES; pair++) {
        if (fork()) {
            wait(NULL);
            continue;
        }
        int first = change(pair / CHANGES) ? errno : 0, second = change(pair % CHANGES) ? errno : 0;
        unsigned ids[6];
        getresuid(&ids[0], &ids[1], &ids[2]);
        getresgid(&ids[3], &ids[4], &ids[5]);
        printf("%d: %d %d, %u %u %u, %u %u %u, %u %u %d\n", pair, first, second, ids[0], ids[1], ids[2], ids[3],
               ids[4], ids[5], geteuid(), getgid(), getgroups(0, NULL));
        break;
    }
}
