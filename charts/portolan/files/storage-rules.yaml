# Prometheus rules for the embedded database's volume, from the broker's /metrics.
groups:
  - name: portolan-storage
    rules:
      - alert: PortolanStorageLow
        expr: |
          portolan_broker_storage_days_left < 7
            or portolan_broker_storage_free_bytes < clamp_max(portolan_broker_storage_volume_bytes * 0.1, 1e9)
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "The broker's volume is nearly full, or will be within a week. Enlarge it, or lower broker.flowRetentionDays."
      - alert: PortolanStorageFull
        expr: portolan_broker_storage_free_bytes == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The broker's volume is full and no flows are stored. Enlarge it, or lower broker.flowRetentionDays."
