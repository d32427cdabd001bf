{{- define "portolan.name" -}}
{{- ternary .Release.Name (printf "%s-portolan" .Release.Name) (contains "portolan" .Release.Name) | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{- define "portolan.tokenSecret" -}}
{{- .Values.tokens.existingSecret | default (printf "%s-tokens" (include "portolan.name" .)) -}}
{{- end -}}

{{/*
A render without a cluster, as by helm template or Argo CD, cannot look up the present tokens. New ones would lock out
each pod that restarts, so such a render leaves the Secret empty, and the broker fills it once.
Whoever may create the chart's roles may list Services, and with a cluster even an empty list is a map with fields.
*/}}
{{- define "portolan.brokerCreatesTokens" -}}
{{- if not .Values.tokens.existingSecret }}{{ if not (lookup "v1" "Service" "default" "") }}true{{ end }}{{ end -}}
{{- end -}}

{{- define "portolan.brokerUrl" -}}
http{{ if .Values.broker.tls.existingSecret }}s{{ end }}://{{ include "portolan.name" . }}-broker.{{ .Release.Namespace }}.svc:{{ int .Values.broker.service.port }}
{{- end -}}

{{- define "portolan.readsRelay" -}}
{{- $address := .Values.agent.capture.hubble.address | default "" -}}
{{- if and .Values.agent.capture.enabled $address (not (hasPrefix "unix://" $address)) }}true{{ end -}}
{{- end -}}

{{/* YAML reads an unquoted off as false. */}}
{{- define "portolan.mode" -}}
{{- .Values.enforcement.mode | default "off" -}}
{{- end -}}

{{- define "portolan.image" -}}
{{- $tag := .Values.image.tag | default .Chart.AppVersion -}}
{{- /* Helm reads a number in a values file as a float, which would print as 2.0261225e+07. */ -}}
{{- if kindIs "float64" $tag }}{{ $tag = int64 $tag }}{{ end -}}
image: {{ printf "%s:%v" .Values.image.repository $tag | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- end -}}

{{/* Takes (list $ VARIABLE KEY). */}}
{{- define "portolan.tokenEnv" -}}
- name: {{ index . 1 }}
  valueFrom:
    secretKeyRef: {name: {{ include "portolan.tokenSecret" (first .) | quote }}, key: {{ last . }}}
{{- end -}}

{{/* Clients of the broker get the CA certificate from its Secret, but not the private key. */}}
{{- define "portolan.caVolume" -}}
{{- with .Values.broker.tls -}}
- {name: broker-ca, secret: {secretName: {{ quote .existingSecret }}, items: [{key: {{ quote .caKey }}, path: ca.crt}]}}
{{- end -}}
{{- end -}}

{{/* The next four templates take (list $ COMPONENT). */}}
{{- define "portolan.selector" -}}
app.kubernetes.io/name: portolan
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end -}}

{{- define "portolan.clusterMetadata" -}}
name: {{ include "portolan.name" (first .) }}-{{ last . }}
labels:
  {{- include "portolan.selector" . | nindent 2 }}
  app.kubernetes.io/version: {{ (first .).Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ (first .).Release.Service }}
{{- end -}}

{{- define "portolan.metadata" -}}
namespace: {{ (first .).Release.Namespace | quote }}
{{ include "portolan.clusterMetadata" . }}
{{- end -}}

{{/* A workload's selector and the start of its pod template. The caller continues the pod spec. */}}
{{- define "portolan.podTemplate" -}}
{{- $root := first . -}}
{{- $values := index $root.Values (last .) -}}
selector:
  matchLabels:
    {{- include "portolan.selector" . | nindent 4 }}
template:
  metadata:
    labels:
      {{- include "portolan.selector" . | nindent 6 }}
    {{- with $values.podAnnotations }}
    annotations: {{ toJson . }}
    {{- end }}
  spec:
    serviceAccountName: {{ include "portolan.name" $root }}-{{ last . }}
    enableServiceLinks: false
    {{- with $root.Values.imagePullSecrets }}
    imagePullSecrets: {{ toJson . }}
    {{- end }}
    {{- range $field := list "priorityClassName" "nodeSelector" "tolerations" "affinity" }}
    {{- with index $values $field }}
    {{ $field }}: {{ toJson . }}
    {{- end }}
    {{- end }}
{{- end -}}

{{- define "portolan.restrictedContext" -}}
securityContext:
  runAsNonRoot: true
  {{- if include "portolan.setsUser" . }}
  runAsUser: 65532
  runAsGroup: 65532
  {{- end }}
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  seccompProfile: {type: RuntimeDefault}
  capabilities: {drop: [ALL]}
{{- end -}}

{{/*
Kubernetes grants added capabilities only to uid 0. Takes two flags: whether the container writes to the CNI directories,
which root does not own on every node, and whether it reads iptables-legacy.
*/}}
{{- define "portolan.agentContext" -}}
securityContext:
  runAsUser: 0
  runAsGroup: 0
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  seccompProfile: {type: RuntimeDefault}
  # The default SELinux type for containers denies bpf(2) and host directories.
  seLinuxOptions: {type: spc_t}
  capabilities: {drop: [ALL], add: [BPF, NET_ADMIN, PERFMON{{ if first . }}, DAC_OVERRIDE{{ end }}{{ if last . }}, NET_RAW{{ end }}]}
{{- end -}}

{{/* Takes the values that override the defaults, by probe. */}}
{{- define "portolan.probes" -}}
{{- $set := . | default dict -}}
{{- $live := dict "path" "/livez" "port" "http" -}}
startupProbe: {{ mergeOverwrite (dict "httpGet" $live "periodSeconds" 2 "failureThreshold" 60) ($set.startup | default dict) | toJson }}
livenessProbe: {{ mergeOverwrite (dict "httpGet" $live "timeoutSeconds" 5 "failureThreshold" 6) ($set.liveness | default dict) | toJson }}
readinessProbe: {{ mergeOverwrite (dict "httpGet" (dict "path" "/healthz" "port" "http") "timeoutSeconds" 5) ($set.readiness | default dict) | toJson }}
{{- end -}}

{{/* OpenShift assigns the UID and fsGroup from the namespace's range. */}}
{{- define "portolan.setsUser" -}}
{{- if not (or .Values.openshift (.Capabilities.APIVersions.Has "security.openshift.io/v1")) }}true{{ end -}}
{{- end -}}

{{/* The bpffs is mounted outside /sys, where the default AppArmor profile denies writes. */}}
{{- define "portolan.enforcementArgs" -}}
- --bpffs=/host/bpf/portolan
{{- if .Values.enforcement.cni.enabled }}
- --cni-conf-dir=/host/cni/conf
- --cni-bin-dir=/host/cni/bin
{{- end }}
{{- end -}}

{{- define "portolan.enforcementMounts" -}}
- {name: bpffs, mountPath: /host/bpf, mountPropagation: HostToContainer}
{{- if .Values.enforcement.cni.enabled }}
- {name: usr, mountPath: /host/usr, readOnly: true}
- {name: cni-conf, mountPath: /host/cni/conf}
- {name: cni-bin, mountPath: /host/cni/bin}
{{- end }}
- {name: cni-run, mountPath: /run/portolan/cni}
{{- end -}}

{{/* Empty if Events are off. */}}
{{- define "portolan.writesEvents" -}}
{{- if and .Values.broker.readCluster .Values.controller.events }}true{{ end }}
{{- end }}

{{/* An upgrade keeps what the installation has found, because a new policy could open more than the namespace's own do. */}}
{{- define "portolan.needsNetworkPolicy" -}}
{{- $enabled := (.Values.networkPolicy | default dict).enabled }}
{{- if kindIs "bool" $enabled }}
{{- if $enabled }}true{{ end }}
{{- else if not .Release.IsInstall }}
{{- $name := printf "%s-broker" (include "portolan.name" .) }}
{{- $present := lookup "networking.k8s.io/v1" "NetworkPolicy" .Release.Namespace $name }}
{{- if eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $present) .Release.Name }}true{{ end }}
{{- else }}
{{- $kinds := dict "cilium.io/v2" "CiliumClusterwideNetworkPolicy" "crd.projectcalico.org/v1" "GlobalNetworkPolicy" "projectcalico.org/v3" "GlobalNetworkPolicy" }}
{{- range $api, $kind := $kinds }}
{{- if $.Capabilities.APIVersions.Has (printf "%s/%s" $api $kind) }}
{{- range (lookup $api $kind "" "").items }}
{{- if hasKey (.metadata.labels | default dict) "portolan.dev/closes-new-namespaces" }}true{{ end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
