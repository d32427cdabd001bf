# Real servers, and clients that keep their connections. Each client prints ok once it has reached all of its servers.
apiVersion: v1
kind: Namespace
metadata: { name: bank }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: client, namespace: bank }
data:
  client.py: |
    """BUSY gets a request each second, on one connection. IDLE gets one request, and its connection stays open.
    CACHED is looked up once, and gets a new connection each second."""
    import os, socket, sys, time

    sys.excepthook = lambda *_: print("failed", flush=True)

    def address(setting):
        host, port = os.environ[setting].rsplit("/", 1)[-1].split(":")
        return socket.gethostbyname(host), int(port)

    def ping(connection):
        connection.sendall(b"PING\r\n")
        assert connection.recv(64)

    pool = {name: socket.create_connection(address(name), 20) for name in ("BUSY", "IDLE") if name in os.environ}
    cached = address("CACHED") if "CACHED" in os.environ else None
    for connection in pool.values():
        ping(connection)
    while True:
        ping(pool["BUSY"])
        if cached:
            with socket.create_connection(cached, 20) as once:
                once.sendall(b"GET / HTTP/1.0\r\n\r\n")
                once.recv(200)
        print("ok", flush=True)
        time.sleep(1)
---
# Portolan reads no Secret, so only the record can show these servers.
apiVersion: v1
kind: Secret
metadata: { name: servers, namespace: bank }
stringData: { store: "redis://store.bank:6379", database: "host=database.bank user=postgres connect_timeout=20" }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: database, namespace: bank }
spec:
  selector: { matchLabels: { app: database } }
  template:
    metadata: { labels: { app: database } }
    spec:
      nodeName: node-a
      containers:
        - name: postgres
          image: postgres:15
          command: [/bin/sh, -ec]
          args:
            - |
              PATH=$(echo /usr/lib/postgresql/*/bin | cut -d' ' -f1):$PATH
              export PGDATA=$(mktemp -d)
              initdb --no-sync --auth=trust --username=postgres
              echo 'host all all all trust' >>"$PGDATA/pg_hba.conf"
              exec postgres -c listen_addresses='*' -c unix_socket_directories= -c fsync=off -c dynamic_shared_memory_type=mmap
          ports: [{ containerPort: 5432 }]
          readinessProbe: { tcpSocket: { port: 5432 } }
---
apiVersion: v1
kind: Service
metadata: { name: database, namespace: bank }
spec:
  selector: { app: database }
  ports: [{ port: 5432 }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: cache, namespace: bank }
spec:
  selector: { matchLabels: { app: cache } }
  template:
    metadata: { labels: { app: cache } }
    spec:
      nodeName: node-a
      containers:
        - name: redis
          image: redis:8
          command: [redis-server, --save, "", --protected-mode, "no", --tcp-keepalive, "0"]
          ports: [{ containerPort: 6379 }]
          readinessProbe: { tcpSocket: { port: 6379 } }
---
apiVersion: v1
kind: Service
metadata: { name: cache, namespace: bank }
spec:
  selector: { app: cache }
  ports: [{ port: 6379 }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: store, namespace: bank }
spec:
  selector: { matchLabels: { app: store } }
  template:
    metadata: { labels: { app: store } }
    spec:
      nodeName: node-a
      containers:
        - name: redis
          image: redis:8
          command: [redis-server, --save, "", --protected-mode, "no", --tcp-keepalive, "0"]
          ports: [{ containerPort: 6379 }]
          readinessProbe: { tcpSocket: { port: 6379 } }
---
apiVersion: v1
kind: Service
metadata: { name: store, namespace: bank }
spec:
  selector: { app: store }
  ports: [{ port: 6379 }]
