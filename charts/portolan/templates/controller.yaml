apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "portolan.metadata" (list . "controller") | nindent 2 }}
spec:
  replicas: {{ int .Values.controller.replicas }}
  {{- include "portolan.podTemplate" (list . "controller") | nindent 2 }}
      containers:
        - name: controller
          {{- include "portolan.image" . | nindent 10 }}
          args:
            - controller
            - --broker={{ include "portolan.brokerUrl" . }}
            - --traffic-policy={{ and .Values.enforcement.enabled (not .Values.enforcement.cleanup) }}
            {{- if not (include "portolan.writesEvents" .) }}
            - --events=false
            {{- end }}
            - --metrics-listen=[$(POD_IP)]:9180
            - --log-level={{ .Values.logLevel }}
            {{- range .Values.controller.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            {{- include "portolan.tokenEnv" (list . "PORTOLAN_TOKEN" "ingest") | nindent 12 }}
            {{- if .Values.broker.tls.existingSecret }}
            - {name: NODE_EXTRA_CA_CERTS, value: /broker-ca/ca.crt}
            {{- end }}
            {{- range .Values.controller.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: http, containerPort: 9180}
          resources: {{ toJson .Values.controller.resources }}
          {{- include "portolan.probes" .Values.controller.probes | nindent 10 }}
          {{- include "portolan.restrictedContext" . | nindent 10 }}
      {{- if .Values.broker.tls.existingSecret }}
          volumeMounts:
            - {name: broker-ca, mountPath: /broker-ca, readOnly: true}
      volumes:
        {{- include "portolan.caVolume" . | nindent 8 }}
      {{- end }}
