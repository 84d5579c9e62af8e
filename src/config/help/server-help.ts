// How --help and the reference introduce the three servers, and the topics by which they group the flags.
import type { CommandHelp } from './flag-help.ts'

export const serveHelp: CommandHelp = {
  about: 'Scrapes targets, stores their samples, answers queries and sends alerts. It takes the flags of Prometheus.',
  example: `promhive serve --config.file=prometheus.yml --storage.tsdb.path=data \\
  --storage.tsdb.retention.time=30d \\
  --alertmanager.config.file=alertmanager.yml`,
  usual: [
    'config.file',
    'storage.tsdb.path',
    'storage.tsdb.retention.time',
    'storage.tsdb.retention.size',
    'web.listen-address',
    'web.external-url',
    'web.config.file',
    'alertmanager.config.file',
  ],
  topics: [
    { title: 'Configuration', prefixes: ['config.', 'enable-feature'], guide: 'configuration.md' },
    { title: 'Web server', prefixes: ['web.'], guide: 'network.md' },
    {
      title: 'Access',
      prefixes: ['web.config.', 'web.access.', 'web.cors.', 'web.host-name', 'web.open-probes', 'web.enable-'],
      guide: 'access.md',
    },
    {
      title: 'Pages and dashboards',
      prefixes: ['web.dashboards', 'web.enable-dashboard-', 'web.page-title', 'web.console.', 'web.user-assets'],
      guide: 'web.md',
    },
    { title: 'Scraping', prefixes: ['scrape.'] },
    { title: 'Storage', prefixes: ['storage.'], guide: 'retention.md' },
    { title: 'Limits of memory and series', prefixes: ['auto-gomemlimit', 'storage.limits.'], guide: 'limits.md' },
    { title: 'Status page', prefixes: ['status-page.'], guide: 'status-page.md' },
    { title: 'Queries', prefixes: ['query.', 'web.search.', 'web.metadata.'] },
    { title: 'Rules and alerts', prefixes: ['rules.', 'alertmanager.notification-', 'alertmanager.drain-'] },
    { title: 'Blind spots', prefixes: ['blind-spots.'], guide: 'blind-spots.md' },
    { title: 'Incidents', prefixes: ['incidents.'], guide: 'incidents.md' },
    { title: 'Embedded Alertmanager', prefixes: ['alertmanager.', 'web.enable-silences'], guide: 'alertmanager.md' },
    { title: 'Embedded Pushgateway', prefixes: ['pushgateway.'], guide: 'pushgateway.md' },
    {
      title: 'Remote write, remote read and OTLP',
      prefixes: ['storage.remote.', 'web.remote-write-', 'web.enable-remote-write-', 'web.enable-otlp-'],
      guide: 'remote-write.md',
    },
    {
      title: 'History in a bucket',
      prefixes: [
        'objstore.',
        'history.',
        'retention.',
        'compact.',
        'delete-delay',
        'query.replica-label',
        'query.external-labels',
        'query.auto-downsampling',
        'query.raw-samples-max',
      ],
      guide: 'history.md',
    },
    { title: 'Hive', prefixes: ['cluster.'], guide: 'hive.md' },
    { title: 'NATS', prefixes: ['cluster.nats', 'cluster.hive'], guide: 'nats.md' },
    { title: 'Kubernetes', prefixes: ['kubernetes.'], guide: 'kubernetes.md' },
    { title: 'Agent', prefixes: ['agent', 'storage.agent.'], guide: 'agents.md' },
    { title: 'Process', prefixes: ['process.'] },
    { title: 'Logging', prefixes: ['log.'] },
    {
      title: 'Without effect',
      prefixes: [
        'auto-gomaxprocs',
        'auto-gomemlimit.refresh-interval',
        'storage.tsdb.head-chunks-write-queue-size',
        'storage.tsdb.delayed-compaction.',
        'storage.agent.wal-truncate-frequency',
        'storage.agent.retention.min-time',
        'storage.agent.checkpoint-',
        'write-documentation',
      ],
    },
  ],
}

export const alertmanagerHelp: CommandHelp = {
  about: 'Receives alerts, groups them and sends notifications. It takes the flags of Alertmanager.',
  example: 'promhive alertmanager --config.file=alertmanager.yml --storage.path=data',
  usual: ['config.file', 'storage.path', 'web.listen-address', 'web.external-url', 'cluster.peer'],
  topics: [
    { title: 'Configuration', prefixes: ['config.', 'enable-feature'], guide: 'alertmanager.md' },
    { title: 'Storage', prefixes: ['storage.', 'data.'] },
    { title: 'Alerts and silences', prefixes: ['alerts.', 'silences.', 'dispatch.', 'notify.'] },
    { title: 'Web server', prefixes: ['web.'], guide: 'access.md' },
    { title: 'High availability', prefixes: ['cluster.'] },
    { title: 'Kubernetes', prefixes: ['kubernetes.'], guide: 'kubernetes.md' },
    { title: 'Connect and gRPC', prefixes: ['api.connect.'] },
    { title: 'Process', prefixes: ['process.'] },
    { title: 'Logging', prefixes: ['log.'] },
    { title: 'Without effect', prefixes: ['auto-gomemlimit', 'dispatch.maintenance-interval'] },
  ],
}

export const pushgatewayHelp: CommandHelp = {
  about: 'Stores metrics that batch jobs push, so that a server can scrape them. It takes the flags of Pushgateway.',
  example: 'promhive pushgateway --persistence.file=pushed-metrics',
  usual: ['web.listen-address', 'persistence.file'],
  topics: [
    { title: 'Pushed metrics', prefixes: ['push.', 'persistence.'], guide: 'pushgateway.md' },
    { title: 'Web server', prefixes: ['web.'], guide: 'access.md' },
    { title: 'Logging', prefixes: ['log.'] },
  ],
}
