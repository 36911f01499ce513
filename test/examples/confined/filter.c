// Runs a command under a system call filter, and writes a line to stderr for each call that the filter refuses. The
// kernel's own log would need the audit system, which a namespace does not have.
//
//   filter ERRNO RULE... -- COMMAND...
//
//   NAME                    allows the call
//   NAME:INDEX:MASK:VALUE   allows it if the argument at INDEX, under MASK, equals VALUE
//   NAME=ERRNO              gives its refusals another error than the first argument
#include <seccomp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

enum { CALLS_MAX = 1024 };

static int default_error;
static int errors[CALLS_MAX];
static struct seccomp_notif* request;
static struct seccomp_notif_resp* response;

static void require(int holds, const char* what) {
  if (holds) return;
  fprintf(stderr, "filter: cannot apply %s\n", what);
  exit(1);
}

static void add_rule(scmp_filter_ctx filter, const char* rule) {
  char name[64];
  require(sscanf(rule, "%63[^:=]", name) == 1, rule);
  const int call = seccomp_syscall_resolve_name(name);
  // Like systemd, it ignores a name that libseccomp or this architecture does not have.
  if (call < 0 || call >= CALLS_MAX) return;
  const char* rest = rule + strlen(name);
  if (sscanf(rest, "=%d", &errors[call]) == 1) return;
  struct scmp_arg_cmp condition = {.op = SCMP_CMP_MASKED_EQ};
  const int has_condition = sscanf(rest, ":%u:%lu:%lu", &condition.arg, &condition.datum_a, &condition.datum_b) == 3;
  require(seccomp_rule_add_array(filter, SCMP_ACT_ALLOW, call, has_condition, &condition) == 0, rule);
}

/** The line is written before the call returns, so none is missing when the command has ended. */
static void refuse_calls(int listener) {
  for (;;) {
    memset(request, 0, sizeof(*request));
    if (seccomp_notify_receive(listener, request) != 0) continue;
    const int call = request->data.nr;
    char* name = seccomp_syscall_resolve_num_arch(request->data.arch, call);
    if (name == NULL) fprintf(stderr, "refused: number_%d\n", call);
    else fprintf(stderr, "refused: %s\n", name);
    free(name);
    const int has_own_error = call >= 0 && call < CALLS_MAX && errors[call] != 0;
    *response = (struct seccomp_notif_resp){.id = request->id, .error = -(has_own_error ? errors[call] : default_error)};
    seccomp_notify_respond(listener, response);
  }
}

int main(int count, char** words) {
  default_error = atoi(words[1]);
  scmp_filter_ctx filter = seccomp_init(SCMP_ACT_NOTIFY);
  int at = 2;
  for (; at < count && strcmp(words[at], "--") != 0; at++) add_rule(filter, words[at]);
  // This makes a call that the filter may refuse, and the listener cannot answer its own calls.
  require(seccomp_notify_alloc(&request, &response) == 0, "the listener");
  require(seccomp_load(filter) == 0, "the filter");
  // The command keeps this process's id, so that a test can signal it. The child ends with it.
  const pid_t parent = getpid();
  if (fork() == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() == parent) refuse_calls(seccomp_notify_fd(filter));
    return 0;
  }
  execvp(words[at + 1], words + at + 1);
  perror(words[at + 1]);
  return 1;
}
