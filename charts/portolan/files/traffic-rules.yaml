# Prometheus rules for the broker's /metrics/traffic.
groups:
  - name: portolan-traffic
    rules:
      # A series first appears with a value above zero, which increase() alone would miss.
      # A series that returns after a scrape gap is not new, unless its counter was reset.
      # Each flow is counted by one broker, and both ends can report a connection.
      - record: pair:portolan_traffic_failures:increase10m
        expr: |
          max without (reporter) (
            sum by (source_namespace, source, destination_namespace, destination, cause, reporter) (
              (portolan_traffic_failures_total unless portolan_traffic_failures_total offset 10m
                unless portolan_traffic_failures_total >= last_over_time(portolan_traffic_failures_total[1d] offset 10m))
                or increase(portolan_traffic_failures_total[10m])))
      - record: pair:portolan_traffic_connections:increase10m
        expr: |
          max without (reporter) (
            sum by (source_namespace, source, destination_namespace, destination, reporter) (
              (portolan_traffic_connections_total unless portolan_traffic_connections_total offset 10m
                unless portolan_traffic_connections_total >= last_over_time(portolan_traffic_connections_total[1d] offset 10m))
                or increase(portolan_traffic_connections_total[10m])))
      - record: pair:portolan_traffic_failures:ratio10m
        expr: |
          sum without (cause) (pair:portolan_traffic_failures:increase10m{cause!="denied"})
            / pair:portolan_traffic_connections:increase10m
      - record: pair:portolan_traffic_first_response_seconds:mean10m
        expr: |
          sum by (source_namespace, source, destination_namespace, destination) (rate(portolan_traffic_first_response_seconds_total{reporter="source"}[10m]))
            / (sum by (source_namespace, source, destination_namespace, destination) (rate(portolan_traffic_first_responses_total{reporter="source"}[10m])) > 0.05)
      # The range of three minutes in each alert bridges a restart of the broker.
      # The next alerts follow the broker's review of the applied policies.
      - alert: PortolanConnectionBlocked
        expr: |
          max by (id, source_namespace, source, destination_namespace, destination, port) (max_over_time(portolan_traffic_blocked[3m]))
            unless on (source_namespace, source) last_over_time(portolan_traffic_ignored{code="flow.failing"}[3m])
        labels: { severity: critical }
        annotations:
          summary: "A policy blocks the usual or declared connection from {{ $labels.source_namespace }}/{{ $labels.source }} to {{ $labels.destination_namespace }}/{{ $labels.destination }} on {{ $labels.port }}"
          description: "To restore it, run portolan policy review DIR -A --broker --allow {{ $labels.id }}, and apply the files."
      - alert: PortolanUnexpectedConnectionBlocked
        expr: |
          max by (id, source_namespace, source, destination_namespace, destination, port) (max_over_time(portolan_traffic_blocked_unexpected[3m]))
            unless on (source_namespace, source) last_over_time(portolan_traffic_ignored{code="flow.failing"}[3m])
        labels: { severity: warning }
        annotations:
          summary: "A policy blocks a new connection from {{ $labels.source_namespace }}/{{ $labels.source }} to {{ $labels.destination_namespace }}/{{ $labels.destination }} on {{ $labels.port }}"
          description: "It can be a new feature or an intruder. portolan policy review -A --broker shows it as {{ $labels.id }}."
      - alert: PortolanForbiddenAccess
        expr: max by (id, decision, policy) (max_over_time(portolan_traffic_forbidden_access[3m]))
        labels: { severity: critical }
        annotations:
          summary: "The applied policies admit the forbidden {{ $labels.decision }}{{ with $labels.policy }}, through {{ . }}{{ end }}"
          description: "Delete that rule, or restore the default deny. portolan policy review DIR -A --broker shows a connection that it admits."
      - alert: PortolanForbiddenConnection
        expr: max by (id, connection, node, policy) (max_over_time(portolan_traffic_forbidden_connection[3m]))
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.connection }} got through{{ with $labels.node }} on {{ . }}{{ end }}, although {{ with $labels.policy }}it is forbidden, because of {{ . }}{{ else }}the policies deny it{{ end }}"
          description: "Delete the rule that admits it, or check the network plugin on that node. portolan policy review DIR -A --broker shows the pod, the time and the bytes."
      - alert: PortolanNamespaceNotClosed
        expr: max by (object_namespace) (max_over_time(portolan_traffic_namespace_open[3m]))
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Namespace {{ $labels.object_namespace }} has no default deny, although all namespaces were closed"
          description: "Close or accept it with portolan policy review DIR -A --broker, and apply the files."
      - alert: PortolanDecisionsInvalid
        expr: max by (object_namespace) (max_over_time(portolan_traffic_decisions_invalid[3m]))
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The annotation portolan.dev/decisions in {{ $labels.object_namespace }} is ignored, so its guarantees are not watched"
          description: "portolan policy review DIR -A --broker says why."
      - alert: PortolanPolicyNotEnforced
        expr: |
          max by (id, source_namespace, source, destination_namespace, destination, port) (max_over_time(portolan_traffic_not_enforced[3m]))
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The policies deny {{ $labels.source_namespace }}/{{ $labels.source }} to {{ $labels.destination_namespace }}/{{ $labels.destination }} on {{ $labels.port }}, but it keeps succeeding"
          description: "Check the network plugin's pods and their logs."
      - alert: PortolanNamespaceOpened
        expr: |
          max by (object_namespace, direction) (last_over_time(portolan_traffic_namespace_enforced[3m])) == 0
            and max by (object_namespace, direction) (max_over_time(portolan_traffic_namespace_enforced[7d])) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The default deny for {{ $labels.direction }} in {{ $labels.object_namespace }} was deleted or is bypassed"
      - alert: PortolanTrialForgotten
        expr: max by (object_namespace, trial) (max_over_time(portolan_traffic_trial_forgotten[3m]))
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The policy trial {{ $labels.trial }} is overdue, has no date, or is too wide"
      - alert: PortolanReviewFailing
        expr: max(last_over_time(portolan_traffic_review_up[3m])) == 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The broker cannot review the applied policies, so blocked connections get no Events; see its log"
      # This covers the denials that the review does not, such as those of a TrafficPolicy. Outside clients can be scanners.
      - alert: PortolanNewDenials
        expr: |
          pair:portolan_traffic_failures:increase10m{cause="denied", source_namespace!=""} > 0
            unless on (source_namespace, source) max_over_time(portolan_traffic_blocked[15m])
            unless on (source_namespace, source) max_over_time(portolan_traffic_blocked_unexpected[15m])
            unless on (source_namespace, source) max_over_time(portolan_traffic_blocked_on_purpose[15m])
            unless max_over_time(pair:portolan_traffic_failures:increase10m{cause="denied"}[1d] offset 1h) > 0
            unless on (source_namespace, source) last_over_time(portolan_traffic_ignored{code="flow.failing"}[3m])
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "A policy started to deny {{ $labels.source_namespace }}/{{ $labels.source }} to {{ $labels.destination_namespace }}/{{ $labels.destination }}"
      # The broker evaluates a flow when it first appears on a UTC day, so a lasting denial recurs within 26 hours.
      - alert: PortolanAuditDenials
        expr: |
          time() - max by (object_namespace, object_kind, object_name, audited_by) (
            last_over_time(portolan_traffic_audit_last_denial_seconds[3m])) < 26 * 3600
        labels: { severity: warning }
        annotations:
          summary: "A policy in audit mode would deny recorded traffic: {{ $labels.object_kind }} {{ $labels.object_namespace }}/{{ $labels.object_name }}"
      # The broker assesses each dependency as check does, and leaves out usual patterns and suppressed findings.
      - alert: PortolanDependencyFailing
        expr: |
          max by (source_namespace, source, destination_namespace, destination) (
            max_over_time(portolan_traffic_dependency_state{severity="error", cause!="lossy"}[3m]))
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Connections from {{ $labels.source_namespace }}/{{ $labels.source }} to {{ $labels.destination_namespace }}/{{ $labels.destination }} fail"
      # Long polls are always slow, so a pair is compared with its own past.
      - alert: PortolanDependencySlow
        expr: |
          pair:portolan_traffic_first_response_seconds:mean10m > 0.25
            > 5 * quantile_over_time(0.5, pair:portolan_traffic_first_response_seconds:mean10m[1d])
            unless on (source_namespace, source) last_over_time(portolan_traffic_ignored{code="flow.degraded"}[3m])
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.destination_namespace }}/{{ $labels.destination }} responds to {{ $labels.source_namespace }}/{{ $labels.source }} five times slower than usual"
      - alert: PortolanPacketLoss
        expr: |
          max by (source_namespace, source, destination_namespace, destination) (
            max_over_time(portolan_traffic_dependency_state{cause="lossy"}[3m]))
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Over 2% of the segments between {{ $labels.source_namespace }}/{{ $labels.source }} and {{ $labels.destination_namespace }}/{{ $labels.destination }} are retransmitted"
      - alert: PortolanNodeNotObserved
        expr: max by (node) (last_over_time(portolan_traffic_node_observed[3m])) == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The agent on {{ $labels.node }} is silent or its capture is incomplete"
