// A name server for tests, by LD_PRELOAD. A name is a file in the folder $MILLRACE_NAMES that holds its address, or "silent".
// A look-up of a silent name never ends, and appends a byte to the file NAME.PID. No look-up leaves this machine.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int getaddrinfo(const char* name, const char* service, const struct addrinfo* hints, struct addrinfo** found) {
  int (*real)(const char*, const char*, const struct addrinfo*, struct addrinfo**) = dlsym(RTLD_NEXT, "getaddrinfo");
  char path[1024];
  char address[64] = "";
  snprintf(path, sizeof path, "%s/%s", getenv("MILLRACE_NAMES"), name);
  FILE* file = fopen(path, "r");
  if (file == NULL) return EAI_NONAME;
  const int count = fscanf(file, "%63s", address);
  fclose(file);
  if (count != 1) return EAI_NONAME;
  if (strcmp(address, "silent") != 0) return real(address, service, hints, found);
  snprintf(path, sizeof path, "%s/%s.%d", getenv("MILLRACE_NAMES"), name, getpid());
  file = fopen(path, "a");
  fputc('?', file);
  fclose(file);
  for (;;) pause();
}
