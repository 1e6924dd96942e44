/*
 * Loaded into Debian's cron 3.0pl1-162 with LD_PRELOAD (64-bit Linux), so that a year passes in a second. It simulates
 * the clock from FROM to UNTIL (Unix seconds). Instead of starting a job, it prints the time and the job's command.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

extern void __libc_free(void *);
static time_t now;
static int hasForked;

time_t time(time_t *result) {
  if (now == 0) now = atol(getenv("FROM"));
  if (result) *result = now;
  return now;
}

unsigned sleep(unsigned seconds) {
  /* Cron waits 10 s between the jobs that it makes up after a clock change. That delay is not part of a schedule. */
  if (seconds != 10) now += seconds;
  if (now >= atol(getenv("UNTIL"))) exit(0);
  return 0;
}

int fork(void) {
  hasForked = 1;
  return 99999;
}

/* After forking, cron frees the job's place in its queue. That points to the crontab entry, which has the command. */
void free(void *memory) {
  if (hasForked) {
    hasForked = 0;
    printf("%ld %s\n", (long)now, ((char ***)memory)[1][3]);
  }
  __libc_free(memory);
}

/* Cron looks for changed files every minute. Remembering the answers saves millions of system calls. */
int stat(const char *path, struct stat *result) {
  static struct { char *path; struct stat result; int status; } known[64];
  int at = 0;
  while (known[at].path && strcmp(known[at].path, path)) at++;
  if (!known[at].path) {
    known[at].path = strdup(path);
    known[at].status = ((int (*)(const char *, struct stat *))dlsym(RTLD_NEXT, "stat"))(path, &known[at].result);
  }
  *result = known[at].result;
  errno = ENOENT;
  return known[at].status;
}

int lstat(const char *path, struct stat *result) { return stat(path, result); }
void __syslog_chk(void) {}
