{{/*
The login of the chart's NATS servers. Pods restart one at a time, so each mode must work beside the one before it:

  mode       nodes and routes      servers
  disabled   send no password      admit everybody
  optional   send the password     admit everybody, with any password
  required   send the password     admit only that password

`optional` does not use NATS' no_auth_user, which routes lack. A second login lets the first be replaced while the mode stays `required`: servers admit
clients with either. They can demand only one login from routes, so each dials the others with both.
*/}}

{{/* The mode; empty if the chart starts no NATS. */}}
{{- define "promhive.natsLogin" -}}
{{- if and .Values.hive.enabled (not .Values.hive.nats.urls) -}}
{{- default "required" .Values.hive.nats.login.mode -}}
{{- end -}}
{{- end -}}

{{/* The logins that pods get, as a JSON list of `user`, `secret` and the name of its `volume`. Nodes send the first. */}}
{{- define "promhive.natsLogins" -}}
{{- $values := .Values.hive.nats.login -}}
{{- $logins := list -}}
{{- if or (has (include "promhive.natsLogin" .) (list "optional" "required")) (and .Values.hive.enabled .Values.hive.nats.urls $values.existingSecret) -}}
{{- $secret := default (printf "%s-nats-login" (include "promhive.fullname" .)) $values.existingSecret -}}
{{- $logins = list (dict "user" $values.user "secret" $secret "volume" "nats-login") -}}
{{- with $values.second -}}
{{- $logins = append $logins (dict "user" .user "secret" .existingSecret "volume" "nats-second-login") -}}
{{- end -}}
{{- end -}}
{{- toJson $logins -}}
{{- end -}}

{{/* The password in a Secret, in base64; empty if there is none: (list $ "name") */}}
{{- define "promhive.natsPassword" -}}
{{- dig "data" "password" "" (lookup "v1" "Secret" (first .).Release.Namespace (last .)) -}}
{{- end -}}

{{/* The volume of a login. With `items`, the kubelet reports a missing key before it starts a container. */}}
{{- define "promhive.natsLoginVolume" -}}
- name: {{ .volume }}
  secret: { secretName: {{ quote .secret }}, items: [{ key: password, path: password }] }
{{- end -}}

{{/* NATS takes `$2…` for a bcrypt hash. Other characters could mean different bytes to the nodes, which decode the file as text. */}}
{{- define "promhive.natsPasswordRule" -}}
must be one line of ASCII characters, not saved as UTF-16, and must not begin with $2
{{- end -}}

{{/*
Starts NATS with the passwords in its environment: (dict "mode" … "logins" … "routes" …). NATS parses variables as configuration, and routes as URLs, and
logs what it cannot parse. So every byte is escaped. Like the nodes, the script ignores a byte-order mark, and white space around a password.
*/}}
{{- define "promhive.natsStartScript" -}}
add_login() {
  bytes=$(od -An -v -tx1 "$2" | tr -d '\n' | sed -E 's/^( ef bb bf)?( 09| 0a| 0d| 20)*//; s/( 09| 0a| 0d| 20)*$//')
  [ -n "$bytes" ] || { echo 'The password in the Secret for NATS is empty' >&2; exit 1; }
  if printf '%s\n' "$bytes" | grep -Eq '^ 24 32| [^2-7]| 7f'; then
    echo 'The password in the Secret for NATS {{ include "promhive.natsPasswordRule" . }}' >&2
    exit 1
  fi
  for route in {{ join " " .routes }}; do routes="$routes \"nats://$1:$(printf %s "$bytes" | tr ' ' %)@${route#*//}\","; done
  login="user: \"$1\", password: \"$(printf %s "$bytes" | sed 's/ /\\x/g')\""
  users="$users { $login },"
}
{{- range reverse .logins }}
add_login {{ .user }} /etc/{{ .volume }}/password
{{- end }}
export NATS_ROUTES="[$routes]"
{{- if eq .mode "required" }}
{{- /* The default timeout of 2 s would refuse a busy node */}}
export NATS_AUTHORIZATION="{ $login, timeout: 15 }" NATS_USERS="[$users]"
{{- else }}
export NATS_AUTHORIZATION='{}'
{{- /* A rollback to a chart without a login removes the file before it replaces this pod */}}
[ -e /etc/nats/login.conf ] || exec nats-server --config=/etc/nats/nats.conf
{{- end }}
exec nats-server "$@"
{{- end -}}

{{/* Fails if the values cannot work. */}}
{{- define "promhive.checkNatsLogin" -}}
{{- $values := .Values.hive.nats.login -}}
{{- $mode := include "promhive.natsLogin" . -}}
{{- $logins := fromJsonArray (include "promhive.natsLogins" .) -}}
{{- $flags := fromJson (include "promhive.userFlags" .Values.server) -}}

{{- if and .Values.hive.enabled .Values.hive.nats.urls -}}
{{- if or $values.mode $values.second (ne $values.user "promhive") -}}
{{- fail "mode, user and second of hive.nats.login are for the chart's own NATS servers: remove them, or hive.nats.urls" -}}
{{- end -}}
{{- if and $logins (not (regexMatch "(^|//|,)[^:/@,]+@" .Values.hive.nats.urls)) -}}
{{- fail "hive.nats.login.existingSecret needs a user without a password in hive.nats.urls, as in nats://user@host:4222" -}}
{{- end -}}
{{- end -}}
{{- if $logins -}}
{{- $without := ternary "remove hive.nats.login.existingSecret" "set hive.nats.login.mode=disabled, which leaves NATS open" (empty $mode) -}}
{{- if or .Values.hive.nats.credentialsSecret (hasKey $flags "cluster.nats-credentials") (hasKey $flags "cluster.nats") -}}
{{- fail (print "the login of NATS cannot be combined with hive.nats.credentialsSecret, --cluster.nats-credentials or --cluster.nats: change that, or " $without) -}}
{{- else if eq $values.user (toString ($values.second).user) -}}
{{- fail "hive.nats.login.second needs another user than hive.nats.login.user, because NATS has one password for each" -}}
{{- else if not (or $values.existingSecret (include "promhive.hasCluster" .)) -}}
{{- fail "without a cluster, each rendering would generate another password for NATS: set hive.nats.login.existingSecret to a Secret with the key `password`. If Helm has installed this hive, its Secret ends in -nats-login. If it runs without a login, also set hive.nats.login.mode=optional at first. See \"The login of NATS\" in docs/kubernetes.md" -}}
{{- end -}}
{{- end -}}

{{- range $logins -}}
{{- /* A Secret that is missing may still be created, by an operator or by this chart */ -}}
{{- if lookup "v1" "Secret" $.Release.Namespace .secret -}}
{{- $text := include "promhive.natsPassword" (list $ .secret) | b64dec | trimPrefix "\ufeff" | trimAll " \t\r\n" -}}
{{- if not $text -}}
{{- fail (printf "the Secret %s has no password for NATS: put one into its key `password`" .secret) -}}
{{- else if and $mode (regexMatch "^[$]2|[^ -~]" $text) -}}
{{- fail (printf "the password in the Secret %s %s" .secret (include "promhive.natsPasswordRule" .)) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if eq $mode "required" -}}
{{- include "promhive.checkNatsRollout" . -}}
{{- end -}}
{{- end -}}

{{/* Fails if new pods and running ones would refuse each other. The installed logins are on a ConfigMap, because users delete StatefulSets to change claims. */}}
{{- define "promhive.checkNatsRollout" -}}
{{- $name := include "promhive.fullname" . -}}
{{- with lookup "v1" "ConfigMap" .Release.Namespace (print $name "-nats") -}}
{{- $mode := dig "metadata" "annotations" "promhive.io/login" "disabled" . -}}
{{- if eq $mode "disabled" -}}
{{- fail "NATS would refuse the running pods, which send no password: upgrade with `--set hive.nats.login.mode=optional --wait` first. See \"Turn on the login\" in docs/reference/kubernetes.md" -}}
{{- end -}}

{{- $only := list (dict "user" "promhive" "secret" (dig "metadata" "annotations" "promhive.io/login-secret" "" .)) -}}
{{- $installed := fromJsonArray (dig "metadata" "annotations" "promhive.io/logins" (toJson $only) .) -}}
{{- $wanted := fromJsonArray (include "promhive.natsLogins" $) -}}
{{- $old := splitList " " (include "promhive.natsLoginIds" (list $ $installed)) -}}
{{- $new := splitList " " (include "promhive.natsLoginIds" (list $ $wanted)) -}}
{{- $getsNewPassword := not (or $.Values.hive.nats.login.existingSecret (include "promhive.natsPassword" (list $ (first $wanted).secret))) -}}
{{- if or $getsNewPassword (not (has (first $old) $new)) (not (has (first $new) $old)) -}}
{{- fail (printf "the running pods and the new ones would refuse each other, because the user %s and the Secret %s do not have their password. See \"Replace the password\" in docs/reference/kubernetes.md" (first $wanted).user (first $wanted).secret) -}}
{{- end -}}

{{- if or (eq $mode "optional") (not (deepEqual $old $new)) -}}
{{- range $setName := list $name (print $name "-nats") -}}
{{- $set := lookup "apps/v1" "StatefulSet" $.Release.Namespace $setName -}}
{{- /* An upgrade that failed may have changed the ConfigMap, but not the StatefulSets */ -}}
{{- range $installed -}}
{{- if and $set (not (contains (print "\"secretName\":" (quote .secret)) (toJson $set.spec))) -}}
{{- fail (printf "the pods of %s do not have the Secret %s: repeat the previous upgrade" $setName .secret) -}}
{{- end -}}
{{- end -}}
{{- if include "promhive.isRollingOut" $set -}}
{{- fail (printf "some pods of %s may not send the password of NATS yet: wait for `kubectl --namespace %s rollout status statefulset/%s`" $setName $.Release.Namespace $setName) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* A word for each login, which is the same for the same user and password, whichever Secret has it: (list $ $logins) */}}
{{- define "promhive.natsLoginIds" -}}
{{- range $i, $login := last . -}}
{{ if $i }} {{ end }}{{ .user }}:{{ include "promhive.natsPassword" (list (first $) .secret) | default .secret }}
{{- end -}}
{{- end -}}
