/* A TCP load that leaves CPU time for the system under test. `connect-load PORT` accepts and closes connections.
 * `connect-load PORT IP RATE SECONDS` opens RATE connections per second, then prints their number and the seconds taken. */
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

static double now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec + time.tv_nsec / 1e9;
}

int main(int count, char **args) {
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(atoi(args[1]))};
  if (count == 2) {
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(listener, (void *)&address, sizeof address) || listen(listener, 4096)) return perror("listen"), 1;
    for (;;) close(accept(listener, NULL, NULL));
  }
  inet_pton(AF_INET, args[2], &address.sin_addr);
  long rate = atol(args[3]), seconds = atol(args[4]), opened = 0;
  /* Closing with a reset keeps the ports out of TIME_WAIT. */
  struct linger reset = {1, 0};
  double start = now();
  for (; opened < rate * seconds && now() - start < 2 * seconds; opened++) {
    while (opened > (now() - start) * rate) usleep(1000);
    int client = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(client, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    if (connect(client, (void *)&address, sizeof address)) return perror("connect"), 1;
    close(client);
  }
  printf("%ld %f\n", opened, now() - start);
}
