{{- include "promhive.values" . -}}
{{- /* Makes the volumes of running pods as large as the values say. Their claims are not the chart's own, so a Job asks for more. */ -}}
{{- $name := include "promhive.fullname" . }}
{{- $sets := list (dict "name" $name "volume" .Values.server.persistentVolume "replicas" .Values.server.replicaCount) }}
{{- if .Values.alertmanager.enabled }}
{{- $sets = append $sets (dict "name" (printf "%s-alertmanager" $name) "volume" .Values.alertmanager.persistence "replicas" .Values.alertmanager.replicaCount) }}
{{- end }}
{{- if and .Values.hive.enabled (not .Values.hive.nats.urls) }}
{{- $sets = append $sets (dict "name" (printf "%s-nats" $name) "volume" .Values.hive.nats.persistentVolume "replicas" .Values.hive.nats.replicaCount) }}
{{- end }}
{{- $sizes := dict }}
{{- range $set := $sets }}
{{- if and $set.volume.enabled (not $set.volume.existingClaim) }}
{{- range $i := until (int $set.replicas) }}
{{- $claim := printf "data-%s-%d" $set.name $i }}
{{- $old := lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim }}
{{- if $old }}
{{- if ne $old.spec.resources.requests.storage $set.volume.size }}
{{- $_ := set $sizes $claim $set.volume.size }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- if $sizes }}
{{- $job := printf "%s-volumes" $name }}
{{- $labels := include "promhive.labels" (dict "root" . "component" "volumes") }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $job }}
  namespace: {{ .Release.Namespace }}
  labels: {{ $labels | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $job }}
  namespace: {{ .Release.Namespace }}
  labels: {{ $labels | nindent 4 }}
rules:
  - apiGroups: ['']
    resources: [persistentvolumeclaims]
    resourceNames: {{ keys $sizes | sortAlpha | toJson }}
    verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $job }}
  namespace: {{ .Release.Namespace }}
  labels: {{ $labels | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $job }} }
subjects: [{ kind: ServiceAccount, name: {{ $job }}, namespace: {{ .Release.Namespace }} }]
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $job }}-{{ .Release.Revision }}
  namespace: {{ .Release.Namespace }}
  labels: {{ $labels | nindent 4 }}
spec:
  backoffLimit: 3
  template:
    metadata:
      labels: {{ $labels | nindent 8 }}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ $job }}
      {{- $pod := pick .Values.server "securityContext" "nodeSelector" "tolerations" }}
      {{- include "promhive.pod" (dict "root" . "component" "volumes" "values" $pod "user" 1000) | nindent 6 }}
      containers:
        - name: volumes
          image: {{ include "promhive.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          securityContext: {{ include "promhive.containerSecurity" .Values.server | nindent 12 }}
          command: [node, -e]
          args:
            - |
              const account = '/var/run/secrets/kubernetes.io/serviceaccount/'
              const authorization = 'Bearer ' + require('fs').readFileSync(account + 'token', 'utf8')
              const headers = { authorization, 'content-type': 'application/merge-patch+json' }
              const claims = process.env.API + '/api/v1/namespaces/' + process.env.NAMESPACE + '/persistentvolumeclaims/'
              const larger = async ([name, storage]) => {
                const body = JSON.stringify({ spec: { resources: { requests: { storage } } } })
                const answer = await fetch(claims + name, { method: 'PATCH', headers, body })
                console.log(name, storage, answer.ok ? 'asked for' : await answer.text())
                if (!answer.ok) process.exitCode = 1
              }
              Promise.all(Object.entries(JSON.parse(process.env.SIZES)).map(larger))
          env:
            - { name: API, value: 'https://kubernetes.default.svc' }
            - { name: NAMESPACE, value: {{ .Release.Namespace }} }
            - { name: SIZES, value: {{ toJson $sizes | quote }} }
            - { name: NODE_EXTRA_CA_CERTS, value: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt }
          resources:
            requests: { cpu: 10m, memory: 64Mi }
{{- end }}
