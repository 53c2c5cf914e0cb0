/* Preloaded into a node, to slow down syncs where its own fault injection does not reach, as in RocksDB.
 *
 * While the file $SLOW_SYNCS exists, every sync takes SYNC_MICROSECONDS longer.
 */
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

/* A busy spinning disk. */
#define SYNC_MICROSECONDS 150000

static int slowly(long call, int file) {
    const char *flag = getenv("SLOW_SYNCS");
    if (flag && access(flag, F_OK) == 0) usleep(SYNC_MICROSECONDS);
    return syscall(call, file);
}

int fsync(int file) { return slowly(SYS_fsync, file); }

int fdatasync(int file) { return slowly(SYS_fdatasync, file); }
