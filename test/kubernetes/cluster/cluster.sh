#!/usr/bin/env bash
# cluster.sh COMMAND…: runs the command beside a new Kubernetes cluster of one node, which ends with it. See ../README.md.
set -euo pipefail
state=$(realpath "${KUBE_STATE:?}")
root=$state/root
run=$root/cluster # /cluster for the node
node_ip=10.244.0.1
export PATH=$state/conda/bin:$PATH:/usr/sbin

fail() { echo "cluster.sh: $*" >&2 && exit 2; }
await() { for _ in $(seq 180); do "$@" >/dev/null 2>&1 && return || sleep 1; done; fail "gave up on '$*': see $run/logs"; }
start() { "${@:2}" >"$run/logs/$1.log" 2>&1 & }
on_node() { nsenter --target "$node_pid" --mount env -i PATH=/conda/bin:/usr/sbin:/usr/bin "$@"; }

# The new control groups are children of the caller's, so its limits still apply
outside() {
  [ -d /sys/fs/cgroup/memory ] || fail 'only control groups of version 1 are supported'
  groups=()
  trap 'sleep 2; for group in "${groups[@]}"; do find "$group" -depth -type d -exec rmdir {} +; done' EXIT
  while IFS=: read -r _ name path; do
    name=${name#name=}
    group=/sys/fs/cgroup/${name:-unified}${path%/}/kube-test-$$
    mkdir "$group" && groups+=("$group")
    case $name in
      # By default, a busy machine would give the whole cluster as much time as one other thread
      cpu | cpu,cpuacct) echo 6144 >"$group/cpu.shares" ;;
      cpuset) cat "$group/../cpuset.cpus" >"$group/cpuset.cpus" && cat "$group/../cpuset.mems" >"$group/cpuset.mems" ;;
      memory) echo "${KUBE_MEMORY:-7G}" >"$group/memory.limit_in_bytes" ;;
    esac
  done </proc/self/cgroup
  (
    for group in "${groups[@]}"; do echo "$BASHPID" >"$group/cgroup.procs"; done
    KUBE_INSIDE=1 exec setpriv --pdeathsig KILL --bounding-set -sys_module,-sys_time,-sys_boot,-sys_rawio \
      unshare --net --mount --pid --uts --ipc --cgroup --mount-proc --fork --kill-child bash "$0" "$@"
  ) <&0 &
  trap 'kill -KILL $!' TERM INT
  wait $!
}

# The node sees its own root, a few devices, its own control groups, and no writable setting of the kernel but those of its network
make_node() {
  hostname node
  ip link set lo up
  ip link add cni0 address 02:00:00:00:00:01 type bridge
  ip address add $node_ip/24 dev cni0
  ip link set cni0 up
  ip route add 10.96.0.0/16 dev cni0
  rm -rf --one-file-system "$run" "$root"/var/lib/{kubelet,containerd,cni} "$root"/var/log/{pods,containers}
  mkdir -p "$run/logs" "$root"/{conda,old,etc/cni/net.d}
  mount --bind "$root" "$root"
  mount --bind -o ro "$state/conda" "$root/conda"
  mount -t tmpfs tmpfs "$root/run"
  mount -t proc proc "$root/proc"
  mount --bind -o ro "$root/proc/sys" "$root/proc/sys"
  mount --bind /proc/sys/net "$root/proc/sys/net"
  mount --bind -o ro /proc/sys /proc/sys
  # The kubelet insists on writing these, so it gets ordinary files
  for name in vm/{overcommit_memory,panic_on_oom} kernel/{panic,panic_on_oops,keys/root_maxkeys,keys/root_maxbytes}; do
    echo 0 >"$root/run/${name##*/}"
    mount --bind "$root/run/${name##*/}" "$root/proc/sys/$name"
  done
  ln -sf null "$root/dev/kmsg"
  mount -t sysfs -o ro sysfs "$root/sys"
  mount -t tmpfs tmpfs "$root/sys/fs/cgroup"
  for name in $(cut -d: -f2 /proc/self/cgroup); do
    mount --mkdir -t cgroup -o "${name/name=/none,name=}" cgroup "$root/sys/fs/cgroup/${name#name=}"
  done
  echo "nameserver $node_ip" >"$root/etc/resolv.conf"
  printf '127.0.0.1 localhost\n%s node\n' $node_ip >"$root/etc/hosts"
  openssl rand -hex 16 >"$root/etc/machine-id"
  unshare --mount sh -ec 'cd "$0"; pivot_root . old; umount -l /old; mount --make-rshared /; touch /run/ready; exec sleep infinity' "$root" &
  node_pid=$!
  await test -e "$root/run/ready"
}

configure() (
  cd "$run"
  # One certificate is the authority, the server and the administrator
  openssl req -x509 -newkey rsa:2048 -nodes -days 365 -keyout key.pem -out cert.pem -subj /O=system:masters/CN=admin \
    -addext "subjectAltName=IP:$node_ip,IP:10.96.0.1,DNS:kubernetes.default.svc" 2>/dev/null
  cat >kubeconfig <<END
apiVersion: v1
kind: Config
current-context: test
contexts: [{ name: test, context: { cluster: test, user: admin } }]
clusters: [{ name: test, cluster: { server: 'https://$node_ip:6443', certificate-authority: cert.pem } }]
users: [{ name: admin, user: { client-certificate: cert.pem, client-key: key.pem } }]
END
  cat >containerd.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "pause:local"
restrict_oom_score_adj = true
disable_apparmor = true
cni = { bin_dir = "/usr/lib/cni", conf_dir = "/etc/cni/net.d" }
END
  cat >"$root/etc/cni/net.d/pods.conflist" <<END
{ "cniVersion": "1.0.0", "name": "pods", "plugins": [{ "type": "bridge", "bridge": "cni0", "isDefaultGateway": true, "hairpinMode": true,
  "ipam": { "type": "host-local", "subnet": "10.244.0.0/24" } }] }
END
  cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: { x509: { clientCAFile: /cluster/cert.pem } }
featureGates: { KubeletInUserNamespace: true }
clusterDNS: [$node_ip]
clusterDomain: cluster.local
cgroupsPerQOS: false
enforceNodeAllocatable: []
failSwapOn: false
oomScoreAdj: $(cat /proc/self/oom_score_adj)
maxOpenFiles: $(ulimit -Hn)
imageGCHighThresholdPercent: 100
evictionHard: { nodefs.available: 1Gi }
END
  # The times are those of kubeadm
  cat >Corefile <<END
cluster.local {
  kubernetes cluster.local {
    kubeconfig /cluster/kubeconfig test
    ttl 30
  }
  cache 30
}
. {
  template ANY ANY {
    rcode NXDOMAIN
  }
}
END
)

start_cluster() {
  local cert=/cluster/cert.pem key=/cluster/key.pem config=--kubeconfig=/cluster/kubeconfig
  start containerd on_node containerd --config /cluster/containerd.toml
  start etcd on_node etcd --data-dir /run/etcd
  start apiserver on_node kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address=$node_ip --authorization-mode=RBAC \
    --service-cluster-ip-range=10.96.0.0/16 --service-account-issuer=https://kubernetes.default.svc --kubelet-preferred-address-types=InternalIP \
    --{tls-cert-file,client-ca-file,kubelet-client-certificate,service-account-key-file}=$cert \
    --{tls-private-key-file,kubelet-client-key,service-account-signing-key-file}=$key
  await on_node ctr version
  for image in "$root"/images/*.tar; do on_node ctr --namespace k8s.io images import "${image#"$root"}" >/dev/null; done
  await kubectl get --raw /readyz
  start controllers on_node kube-controller-manager $config --leader-elect=false --root-ca-file=$cert --service-account-private-key-file=$key
  start scheduler on_node kube-scheduler $config --leader-elect=false
  start kubelet on_node kubelet $config --config=/cluster/kubelet.yaml --node-ip=$node_ip
  start proxy on_node kube-proxy $config --cluster-cidr=10.244.0.0/24 --oom-score-adj="$(cat /proc/self/oom_score_adj)" \
    --conntrack-{max-per-core,min,tcp-timeout-established,tcp-timeout-close-wait}=0
  start coredns on_node coredns -conf /cluster/Corefile
  await kubectl wait --for=condition=Ready node/node --timeout=0
  await kubectl get serviceaccount default
}

# Like new ext4 disks, they belong to root. Unlike hostPath, `local` volumes obey fsGroup. Each is used once
volumes() {
  echo '---
{ apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: kubernetes.io/no-provisioner,
  metadata: { name: local, annotations: { storageclass.kubernetes.io/is-default-class: "true" } } }'
  for i in $(seq "${KUBE_VOLUMES:-60}"); do
    install -d -m 700 "$run/volumes/$i/lost+found"
    echo "---
{ apiVersion: v1, kind: PersistentVolume, metadata: { name: volume-$i }, spec: { storageClassName: local, capacity: { storage: 20Gi },
  accessModes: [ReadWriteOnce], local: { path: /cluster/volumes/$i },
  nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [{ key: kubernetes.io/hostname, operator: Exists }] }] } } } }"
  done
}

if [ "$$" != 1 ] || [ -z "${KUBE_INSIDE:-}" ]; then
  [ "$#" -gt 0 ] && [ -d "$root/images" ] || fail 'run prepare.sh and images.sh, and give it a command'
  exec 9>"$state/lock"
  flock --nonblock 9 || fail "$state is in use"
  outside "$@"
  exit
fi
export KUBECONFIG=$run/kubeconfig HOME=$run
make_node
configure
start_cluster
volumes | kubectl create --filename - >/dev/null
"$@"
