{{- /* One unprivileged agent that records every node from Hubble Relay. */}}
{{- if include "portolan.readsRelay" . }}
{{- $hubble := .Values.agent.capture.hubble }}
{{- $name := printf "%s-hubble" (include "portolan.name" .) }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "portolan.metadata" (list . "hubble") | nindent 2 }}
spec:
  # Two agents would count each connection twice.
  replicas: 1
  strategy: {type: Recreate}
  {{- /* The agent's default toleration of every taint would keep this pod on a failed node. */}}
  {{- $podValues := set (omit .Values.agent "tolerations" "affinity") "tolerations" $hubble.tolerations }}
  {{- $root := dict "Release" .Release "Values" (dict "hubble" $podValues "imagePullSecrets" .Values.imagePullSecrets) }}
  {{- include "portolan.podTemplate" (list $root "hubble") | nindent 2 }}
      containers:
        - name: agent
          {{- include "portolan.image" . | nindent 10 }}
          args:
            - agent
            - {{ printf "--hubble=%s" $hubble.address | quote }}
            {{- with $hubble.tlsSecret }}
            - {{ printf "--hubble-tls-secret=%s" . | quote }}
            {{- end }}
            {{- with $hubble.serverName }}
            - {{ printf "--hubble-server-name=%s" . | quote }}
            {{- end }}
            - --broker={{ include "portolan.brokerUrl" . }}
            - --spool=/spool
            - --metrics-listen=[$(POD_IP)]:{{ int .Values.agent.port }}
            - --log-level={{ .Values.logLevel }}
            {{- if .Values.broker.kubernetesAuth }}
            - --token-file=/broker-token/token
            {{- end }}
            {{- range .Values.agent.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            {{- if not .Values.broker.kubernetesAuth }}
            {{- include "portolan.tokenEnv" (list . "PORTOLAN_TOKEN" "ingest") | nindent 12 }}
            {{- end }}
            {{- if .Values.broker.tls.existingSecret }}
            - {name: NODE_EXTRA_CA_CERTS, value: /broker-ca/ca.crt}
            {{- end }}
            {{- range .Values.agent.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: http, containerPort: {{ int .Values.agent.port }}}
          resources: {{ toJson .Values.agent.resources }}
          {{- include "portolan.probes" .Values.agent.probes | nindent 10 }}
          {{- include "portolan.restrictedContext" . | nindent 10 }}
          volumeMounts:
            - {name: spool, mountPath: /spool}
            {{- if .Values.broker.tls.existingSecret }}
            - {name: broker-ca, mountPath: /broker-ca, readOnly: true}
            {{- end }}
            {{- if .Values.broker.kubernetesAuth }}
            - {name: broker-token, mountPath: /broker-token, readOnly: true}
            {{- end }}
      volumes:
        - {name: spool, emptyDir: {}}
        {{- if .Values.broker.tls.existingSecret }}
        {{- include "portolan.caVolume" . | nindent 8 }}
        {{- end }}
        {{- if .Values.broker.kubernetesAuth }}
        - {name: broker-token, projected: {sources: [{serviceAccountToken: {audience: portolan, path: token}}]}}
        {{- end }}
---
# It has an account of its own, so that the token of a node's agent never gains its rights.
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "portolan.metadata" (list . "hubble") | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  {{- include "portolan.clusterMetadata" (list . "hubble") | nindent 2 }}
rules:
  - {apiGroups: [""], resources: [pods, nodes], verbs: [get, list, watch]}
  - {apiGroups: [apps], resources: [replicasets], verbs: [get]}
  - {apiGroups: [batch], resources: [jobs], verbs: [get]}
  - {apiGroups: [cilium.io], resources: [ciliumnodes], verbs: [get]}
  {{- if .Values.broker.kubernetesAuth }}
  - {apiGroups: [portolan.dev], resources: [brokers], verbs: [report, report-all-nodes]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  {{- include "portolan.clusterMetadata" (list . "hubble") | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .Release.Namespace }}}
{{- with $hubble.tlsSecret }}
---
# The agent reads the Secret where it is, because a copy goes stale when the certificate is rotated.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  namespace: {{ dir . | quote }}
  {{- include "portolan.clusterMetadata" (list $ "hubble") | nindent 2 }}
rules:
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{ base . | quote }}], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  namespace: {{ dir . | quote }}
  {{- include "portolan.clusterMetadata" (list $ "hubble") | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote $.Release.Namespace }}}
{{- end }}
{{- end }}
