{{/* Checks that fail an upgrade before it changes anything. */}}

{{/*
Kubernetes starts new pods before it updates the existing one. If a single server became a hive of several nodes in one step, the empty pods would found
the hive, and answer queries and evaluate rules without its history.
*/}}
{{- define "promhive.checkHiveChange" -}}
{{- $name := include "promhive.fullname" . -}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- if and $installed .Values.server.persistentVolume.enabled -}}
{{- $wasHive := contains "--cluster.nats=" (toJson $installed.spec) -}}
{{- $isHive := or .Values.hive.enabled (hasKey (fromJson (include "promhive.userFlags" .Values.server)) "cluster.nats") -}}
{{- $grows := and (le (int $installed.spec.replicas) 1) (gt (int .Values.server.replicaCount) 1) -}}
{{- $isRollingOut := ne (dig "status" "currentRevision" "" $installed) (dig "status" "updateRevision" "" $installed) -}}
{{- if and $grows (or (not $wasHive) $isRollingOut) -}}
{{- fail (printf "%s-0 has the samples, so it must run as a hive before other pods start: upgrade with `--set hive.enabled=true,server.replicaCount=1 --wait` first, and then raise server.replicaCount" $name) -}}
{{- end -}}
{{- if and $wasHive (not $isHive) -}}
{{- fail (printf "%s is a hive, whose nodes cannot start alone: keep hive.enabled=true, which also works with server.replicaCount=1. If its volume has the data of a single server, delete the StatefulSet first" $name) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/*
Checks that the receivers of a route and its children exist: (list $route $names). This mistake is easy to make, because Helm replaces the chart's list of
receivers but keeps its route. The Alertmanager reports all other mistakes.
*/}}
{{- define "promhive.checkReceivers" -}}
{{- $route := default dict (first .) -}}
{{- $names := toStrings (last .) -}}
{{- $receiver := toString (default "null" $route.receiver) -}}
{{- $hasVariables := contains "${" (print $receiver $names) -}}
{{- if not (or (eq $receiver "null") (has $receiver $names) $hasVariables) -}}
{{- fail (printf "alertmanager.config.route names the receiver %q, but alertmanager.config.receivers has only: %s" $receiver (join ", " $names)) -}}
{{- end -}}
{{- range $route.routes -}}
{{- include "promhive.checkReceivers" (list . $names) -}}
{{- end -}}
{{- end -}}
