{{- define "promhive.name" -}}
{{- default .Chart.Name .Values.nameOverride | trunc 40 | trimSuffix "-" -}}
{{- end -}}

{{- define "promhive.fullname" -}}
{{- if .Values.fullnameOverride -}}
{{- .Values.fullnameOverride | trunc 40 | trimSuffix "-" -}}
{{- else if contains (include "promhive.name" .) .Release.Name -}}
{{- .Release.Name | trunc 40 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name (include "promhive.name" .) | trunc 40 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}

{{/* Labels that never change, by which pods are found: (dict "root" $ "component" "server") */}}
{{- define "promhive.selectorLabels" -}}
app.kubernetes.io/name: {{ include "promhive.name" .root }}
app.kubernetes.io/instance: {{ .root.Release.Name }}
app.kubernetes.io/component: {{ .component }}
{{- end -}}

{{- define "promhive.labels" -}}
{{ include "promhive.selectorLabels" . }}
app.kubernetes.io/version: {{ .root.Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .root.Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .root.Chart.Name .root.Chart.Version | replace "+" "_" }}
{{- with .root.Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{- define "promhive.image" -}}
{{ .Values.image.repository }}:{{ default .Chart.AppVersion .Values.image.tag }}
{{- end -}}

{{/*
Not empty if the image has the flags and routes of a release: (list $ "0.12"). An image whose version is unknown counts as that of the chart.
*/}}
{{- define "promhive.imageIsAtLeast" -}}
{{- $image := (first .).Values.image -}}
{{- $version := regexFind "^v?0\\.[1-9][0-9]*" (toString (default $image.tag $image.version)) -}}
{{- if or (not $version) (semverCompare (print ">=" (last .)) $version) -}}
true
{{- end -}}
{{- end -}}

{{/*
Not empty if Helm can look objects up. Argo CD and `helm template` cannot, and call every upgrade an installation. Without a cluster, lookup does not even
return an empty list.
*/}}
{{- define "promhive.hasCluster" -}}
{{- if lookup "v1" "ConfigMap" .Release.Namespace "" -}}
true
{{- end -}}
{{- end -}}

{{/* Not empty if some pods of an installed StatefulSet differ from its template. The revisions are equal while an unfinished rollout is being undone. */}}
{{- define "promhive.isRollingOut" -}}
{{- $hasOtherPods := lt (int (dig "status" "updatedReplicas" 0 .)) (int (dig "status" "replicas" 0 .)) -}}
{{- if or $hasOtherPods (ne (dig "status" "currentRevision" "" .) (dig "status" "updateRevision" "" .)) -}}
true
{{- end -}}
{{- end -}}

{{/* The times of a liveness probe. A restart only adds to the work of a busy process, so it must be unresponsive for five minutes. */}}
{{- define "promhive.livenessTimes" -}}
periodSeconds: 30
timeoutSeconds: 30
failureThreshold: 10
{{- end -}}

{{/* The times of a readiness probe. Pods are often busy at the same time, and their Service must not lose them all. */}}
{{- define "promhive.readinessTimes" -}}
periodSeconds: 5
timeoutSeconds: 15
{{- end -}}

{{/* Of an exporter: registry, repository and tag. */}}
{{- define "promhive.exporterImage" -}}
{{ with .registry }}{{ . }}/{{ end }}{{ .repository }}:{{ .tag }}
{{- end -}}

{{/* Not empty unless the group's rules are about a job that the values leave out: (dict "root" $ "group" "kube-scheduler.rules") */}}
{{- define "promhive.hasJob" -}}
{{- if or (and (contains "scheduler" .group) (not .root.Values.kubeScheduler.enabled)) (and (contains "controller-manager" .group) (not .root.Values.kubeControllerManager.enabled)) -}}
{{- else -}}
true
{{- end -}}
{{- end -}}

{{- define "promhive.serviceAccount" -}}
{{- if .Values.serviceAccounts.server.create -}}
{{ default (include "promhive.fullname" .) .Values.serviceAccounts.server.name }}
{{- else -}}
{{ default "default" .Values.serviceAccounts.server.name }}
{{- end -}}
{{- end -}}

{{/* Addresses of the hive's NATS servers. */}}
{{- define "promhive.nats" -}}
{{- if .Values.hive.nats.urls -}}
{{ .Values.hive.nats.urls }}
{{- else -}}
{{- $name := printf "%s-nats" (include "promhive.fullname" .) -}}
{{- $user := ternary "" (print .Values.hive.nats.login.user "@") (eq (include "promhive.natsLogin" .) "disabled") -}}
{{- $urls := list -}}
{{- range $i := until (int .Values.hive.nats.replicaCount) -}}
{{- $urls = append $urls (printf "nats://%s%s-%d.%s:4222" $user $name $i $name) -}}
{{- end -}}
{{ join "," $urls }}
{{- end -}}
{{- end -}}

{{/*
Claims of a StatefulSet: (dict "root" $ "set" "promhive" "volume" …). Kubernetes lets nobody change them, so one that is there keeps what it has;
volumes.yaml makes its volumes larger.
*/}}
{{- define "promhive.claims" -}}
{{- $old := lookup "apps/v1" "StatefulSet" .root.Release.Namespace .set -}}
{{- if and $old $old.spec.volumeClaimTemplates -}}
{{ toYaml $old.spec.volumeClaimTemplates }}
{{- else -}}
- {{ include "promhive.claim" (dict "name" "data" "volume" .volume) | nindent 2 | trim }}
{{- end -}}
{{- end -}}

{{/* A claim: (dict "name" "data" "volume" …) */}}
{{- define "promhive.claim" -}}
metadata:
  name: {{ .name }}
  {{- with .volume.annotations }}
  annotations: {{ toYaml . | nindent 4 }}
  {{- end }}
spec:
  accessModes: {{ toYaml (default (list "ReadWriteOnce") .volume.accessModes) | nindent 4 }}
  {{- if .volume.storageClass }}
  storageClassName: {{ if eq "-" .volume.storageClass }}""{{ else }}{{ .volume.storageClass | quote }}{{ end }}
  {{- end }}
  resources:
    requests:
      storage: {{ .volume.size | quote }}
{{- end -}}

{{/* A security context: (list $defaults $values). A null removes a default, such as runAsUser where the cluster assigns users. */}}
{{- define "promhive.securityContext" -}}
{{- $values := default dict (last .) -}}
{{- $context := mergeOverwrite (first .) (deepCopy $values) -}}
{{- range $key, $value := $values -}}
{{- if kindIs "invalid" $value -}}
{{- $_ := unset $context $key -}}
{{- end -}}
{{- end -}}
{{- toYaml $context -}}
{{- end -}}

{{- define "promhive.containerSecurity" -}}
{{- $own := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) -}}
{{- include "promhive.securityContext" (list $own .containerSecurityContext) -}}
{{- end -}}

{{/* What pods of all kinds have: (dict "root" $ "component" "server" "values" .Values.server "user" 1000). Those that keep data run as user 1000. */}}
{{- define "promhive.pod" -}}
{{- with .root.Values.imagePullSecrets }}
imagePullSecrets: {{ toYaml . | nindent 2 }}
{{- end }}
{{- with .values.priorityClassName }}
priorityClassName: {{ . }}
{{- end }}
{{- $security := dict "runAsNonRoot" true "runAsUser" .user "runAsGroup" .user "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- if eq (int .user) 1000 }}
{{- $_ := set $security "fsGroup" 1000 }}
{{- $_ := set $security "fsGroupChangePolicy" "OnRootMismatch" }}
{{- end }}
securityContext: {{ include "promhive.securityContext" (list $security .values.securityContext) | nindent 2 }}
{{- with .values.extraInitContainers }}
initContainers: {{ toYaml . | nindent 2 }}
{{- end }}
{{- with .values.nodeSelector }}
nodeSelector: {{ toYaml . | nindent 2 }}
{{- end }}
{{- with .values.tolerations }}
tolerations: {{ toYaml . | nindent 2 }}
{{- end }}
{{- if .values.affinity }}
affinity: {{ toYaml .values.affinity | nindent 2 }}
{{- else if eq (int .user) 1000 }}
affinity: {{ include "promhive.apart" . | nindent 2 }}
{{- end }}
{{- with .values.topologySpreadConstraints }}
topologySpreadConstraints: {{ toYaml . | nindent 2 }}
{{- else }}
{{- if and .root.Values.hive.enabled (has .component (list "server" "nats")) }}
topologySpreadConstraints:
  - topologyKey: topology.kubernetes.io/zone
    maxSkew: 1
    # pods must also start in a cluster without zones, and while a zone is down
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {{ include "promhive.selectorLabels" . | nindent 8 }}
{{- end }}
{{- end }}
{{- end -}}

{{/* Containers beside the program. */}}
{{- define "promhive.sidecars" -}}
{{- range $name, $container := .sidecarContainers }}
- {{ toYaml (merge (dict "name" $name) $container) | nindent 2 | trim }}
{{- end }}
{{- end -}}

{{/* Volumes that values name, besides the program's own. */}}
{{- define "promhive.extraVolumes" -}}
{{- range .extraSecretMounts }}
- { name: {{ .name }}, secret: { secretName: {{ .secretName }} } }
{{- end }}
{{- with .extraVolumes }}
{{ toYaml . }}
{{- end }}
{{- end -}}
{{- define "promhive.extraVolumeMounts" -}}
{{- range .extraSecretMounts }}
- {{ toYaml (omit . "secretName") | nindent 2 | trim }}
{{- end }}
{{- with .extraVolumeMounts }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{/* The volume `data` where no claim of the set has that name: (dict "root" $ "set" "promhive" "volume" … "replicas" 1) */}}
{{- define "promhive.dataVolume" -}}
{{- if not .volume.enabled }}
- name: data
  emptyDir: {}
{{- else if .volume.existingClaim }}
{{- if gt (int .replicas) 1 }}
{{- fail (printf "the existing claim %s can be that of one pod alone, and there are to be %d" .volume.existingClaim (int .replicas)) }}
{{- end }}
{{- $old := lookup "apps/v1" "StatefulSet" .root.Release.Namespace .set }}
{{- if and $old $old.spec.volumeClaimTemplates }}
{{- fail (printf "%s has claims of its own, which Kubernetes lets nobody change: run `kubectl --namespace %s delete statefulset %s --cascade=orphan` before it can use %s" .set .root.Release.Namespace .set .volume.existingClaim) }}
{{- end }}
- name: data
  persistentVolumeClaim: { claimName: {{ .volume.existingClaim }} }
{{- end }}
{{- end -}}

{{/* On different machines, where that can be: (dict "root" $ "component" "server") */}}
{{- define "promhive.apart" -}}
podAntiAffinity:
  preferredDuringSchedulingIgnoredDuringExecution:
    - weight: 100
      podAffinityTerm:
        topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels: {{ include "promhive.selectorLabels" . | nindent 12 }}
{{- end -}}

{{/* JetStream's max_file in bytes. The rest of the volume is for its Raft logs, which the limit does not count. Takes .Values.hive.nats. */}}
{{- define "promhive.natsMaxFile" -}}
{{- if .maxFile -}}
{{- include "promhive.bytes" .maxFile -}}
{{- else -}}
{{- div (mul (include "promhive.bytes" .persistentVolume.size) 4) 5 -}}
{{- end -}}
{{- end -}}

{{/*
--cluster.nats-log-size in bytes; empty if the size of NATS is unknown. The logs of all shards together get half of max_file, so that NATS can still store
changes of the hive when they are full.
*/}}
{{- define "promhive.natsLogSize" -}}
{{- if .Values.hive.nats.logSize -}}
{{- include "promhive.bytes" .Values.hive.nats.logSize -}}
{{- else if not .Values.hive.nats.urls -}}
{{- $given := fromJson (include "promhive.userFlags" .Values.server) -}}
{{- $shards := max 16 (get $given "cluster.shards") (get $given "storage.shards") -}}
{{- div (include "promhive.natsMaxFile" .Values.hive.nats) (mul 2 $shards) -}}
{{- end -}}
{{- end -}}
