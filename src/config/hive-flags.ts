// Flags of `promhive serve` for members of a hive. A member needs either --cluster.secret-file or --cluster.nats.
// A flag is declared as `kind(default or options, help)`; the first argument is optional, and `initial` is the default.
// `onlyIn('server', …)` refuses the flags with --agent.
import { bool, choice, duration, int, onlyIn, size, text, texts } from './flag-table.ts'

export const hiveFlagTable = onlyIn('server', {
  'cluster.secret-file': text(
    { initial: '', placeholder: '<file>' },
    'File with the secret of a hive that runs NATS itself. All its nodes have the same one, which encrypts and authenticates their traffic. To replace it, the file may have a second line, which is accepted too. A reload reads it again.',
  ),
  'cluster.init': bool(
    'false',
    'Create a new hive, unless the data directory belongs to one or a member at --cluster.join responds. Writes --cluster.secret-file if it is missing.',
  ),
  'cluster.join': text(
    { initial: '', placeholder: '<hosts>' },
    'Join the hive of this member, as HOST or HOST:PORT, unless the data directory belongs to a hive. Several are separated by commas.',
  ),
  'cluster.listen-address': text(
    ':7090',
    'With --cluster.secret-file: address for requests of other nodes. NATS uses the next two ports.',
  ),
  'cluster.self-monitoring': bool(
    'true',
    'With --cluster.secret-file: evaluate the shipped alerts about the hive, and store the metrics of this node for them as the job promhive-self-monitoring. Unless the flag is given, that job is left out if the configuration has the job of `promhive init`, or all these alerts. Set it alike on all nodes.',
  ),
  'cluster.nats': text(
    { initial: '', placeholder: '<URLs>' },
    'NATS servers with JetStream, such as nats://host:4222 or tls://user:password@host, separated by commas. With this flag, the node becomes a member of the hive on these servers.',
  ),
  'cluster.hive': text('promhive', 'Name of the hive. Needed only if several hives share the NATS servers.'),
  'cluster.name': text(
    { initial: '', placeholder: '<name>' },
    'Name of this node in the hive. Default: the host’s name and the port, unless that is 7090.',
  ),
  'cluster.zone': text(
    '',
    'Zone of this node. Replicas of a shard are placed in different zones. Default: $PROMHIVE_POD_ZONE, or the zone of the Kubernetes node $PROMHIVE_KUBERNETES_NODE.',
  ),
  'cluster.address': text(
    { initial: '', placeholder: '<URL>' },
    'URL under which other nodes reach this one. Default: the address that NATS sees, with the port of --web.listen-address. With --cluster.secret-file, HOST or HOST:PORT; default: the address that other nodes see.',
  ),
  'cluster.stateful-set': text(
    { initial: '', placeholder: '<name>' },
    'StatefulSet of this node’s pod. The number at the end of --cluster.name identifies the pod: if the StatefulSet is scaled down, the node transfers its samples to others before it ends.',
  ),
  'cluster.replicas': int(
    { initial: '2', alias: 'cluster.copies' },
    'Number of replicas of every shard, 1 to 3. Used only by the node that creates a hive. With --cluster.init, the default is 3.',
  ),
  'cluster.replace-after': duration(
    '10m',
    'How long a node may be down before its replicas are copied to other nodes, at least 1m. Its work moves within seconds, and a drain does not wait. Give all nodes the same value.',
  ),
  'cluster.minority': choice(
    { initial: 'work', values: ['work', 'wait'] },
    'What a node does if it reaches fewer than half of the members: `work` does all work, like the survivor of an HA pair, and `wait` evaluates no rules and sends no notifications. Give all nodes the same value.',
  ),
  'cluster.shards': int(
    '16',
    'Number of shards, a power of two up to 256. Used only by the node that creates a hive. With --cluster.init, the default is 1, or the number that the data directory has. With --cluster.nats, a data directory always keeps its number.',
  ),
  'cluster.auto-split': bool(
    'true',
    'Split the shards when the nodes have outnumbered them for 30 minutes, or one has had over 2 million series for 3 hours. To prevent this, give all nodes --no-cluster.auto-split.',
  ),
  'cluster.forward-writes': bool(
    'true',
    'Pass each request of remote write on to one node for its sender, so that a load balancer does not make every node cache all series. With otlp-deltatocumulative, also pass all deltas of OTLP to one node. With --no-cluster.forward-writes, this node decodes the requests that reach it, and no others.',
  ),
  'cluster.nats-credentials': text(
    { initial: '', placeholder: '<file>' },
    'File with NATS credentials: a .creds file (JWT) or an NKey seed. Users and tokens belong in --cluster.nats.',
  ),
  'cluster.nats-password-file': text(
    { initial: '', placeholder: '<file>' },
    'File with the password of the user in --cluster.nats, as in nats://user@host:4222. It is read for each connection.',
  ),
  'cluster.password-file': texts(
    { placeholder: '<file>' },
    'With --cluster.nats: file with a password that nodes demand from each other, and that signs sessions. May be repeated; nodes need one in common. An empty value also admits nodes without a password.',
  ),
  'cluster.nats-ca': text(
    { initial: '', placeholder: '<file>' },
    'File with the certificate authorities of the NATS servers, PEM.',
  ),
  'cluster.nats-cert': text(
    { initial: '', placeholder: '<file>' },
    'File with the client certificate for the NATS servers, PEM.',
  ),
  'cluster.nats-key': text({ initial: '', placeholder: '<file>' }, 'File with the key of --cluster.nats-cert, PEM.'),
  'cluster.nats-replicas': int(
    '0',
    'Number of replicas of the logs in JetStream. 0: three on a cluster of servers, one on a single server.',
  ),
  'cluster.nats-log-size': size(
    { placeholder: '<bytes>' },
    'Maximum size of a shard’s log on the NATS servers; writers wait while it is full. Default: all space that JetStream has.',
  ),
})
