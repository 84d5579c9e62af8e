// What `npm test` leaves to `npm run test:long` and `npm run test:faults`.

export const isLong = process.env['LONG'] === '1'

/** The variants of a slow test that are run: all of them in a long run, and otherwise the first `count`. */
export const variants = <T>(all: readonly T[], count = 1): readonly T[] => (isLong ? all : all.slice(0, count))

/** How often a test with random cases repeats: `all` times in a long run, and otherwise a third of that. */
export const repetitions = (all: number): number => (isLong ? all : Math.ceil(all / 3))

/** Whole files, each with the reason. */
export const longTests = {
  'test/bench/!(neighbours|web-application).test.ts': 'benchmarks',
  'test/e2e/dashboard-{editing,viewing}.test.ts': 'a browser that waits for polls and outages',
  'test/e2e/incident-pages.test.ts': 'a browser that waits for two outages and a restart',
  'test/e2e/page-state.test.ts': 'a browser with a new page for each case',
  'test/peers/native-histograms.test.ts': 'ninety scrapes beside a Prometheus 3',
  'test/peers/remote-write-backlog.test.ts': 'real hives of two releases; test/sim covers their backlogs',
  'test/peers/remote-write-catch-up.test.ts': 'test/sim/remote-write-backlog.test.ts covers these backlogs',
  'test/peers/repair-model.test.ts': 'a model that changes only with the protocol',
  'test/e2e/hive-{repair,imports}.test.ts': 'test/sim covers these faults',
  'test/e2e/hive-subjects.test.ts': 'a real hive that waits for an outage of NATS',
  'test/e2e/hive-paging.test.ts': 'real hives that wait for the turn of each peer',
  'test/e2e/self-service.test.ts': 'a browser, a provider of logins and two hives',
  'test/compatibility/mixed-rules.test.ts': 'a real hive of two releases',
  'test/compatibility/mixed-targets.test.ts': 'a real hive of two releases',
  'test/sim/soak.test.ts': 'a day of samples',
  'test/sim/hive-split{,-races}.test.ts': 'scripts/splits.txt and the twin test split shards too',
  'test/e2e/{hive,hive-split,native-histograms}.test.ts': 'the twin test covers these events',
  'test/e2e/{chart-pods,hive-script}.test.ts': 'chart.test.ts and chaos.test.ts start hives too',
  'test/e2e/hive-{backup,clocks,disks}.test.ts': 'real hives that wait for retention and for lost nodes',
  'test/e2e/hive-{history,losses,node-limit,other-nats,reloads}.test.ts': 'test/sim covers these faults',
}

/** Tests of rare faults, damaged files and hostile input, and the slowest others. Their own script keeps `npm test` short. CI runs both. */
export const faultTests = [
  'test/sim/hive{,-availability,-ending,-gone,-history,-kept,-losses,-moved,-partial,-repair-admin,-scripts}.test.ts',
  'test/sim/{alertmanager-cluster,clock-*,ha-pair*,membership,remote-write,series-limits,shipping}.test.ts',
  'test/sim/{ended-series,old-counters,storage-start}.test.ts',
  'test/sim/{dump,head-files,snapshot-recovery,storage-deletion,storage-full,storage-life,worker-snapshot}.test.ts',
  'test/{sim,peers}/*-{crash,crash-late,damage,faults}.test.ts',
  'test/e2e/{alertmanager-storage,bad-input,chaos,disk-full,history-access,hive-fencing,hostile-query,kill}.test.ts',
  'test/bench/neighbours.test.ts',
  'test/e2e/{non-interference,team-routes}.test.ts',
  'test/sim/{bucket-full-disk,bucket-losses,bucket-model,bucket-shared,isolation}.test.ts',
  'test/sim/{bucket-checks,bucket-copies,bucket-storages-model,deletion-repeats,hive-import-room}.test.ts',
  'test/sim/{hive-alert-moves,hive-traffic,rule-batches}.test.ts',
  'test/e2e/{incidents,many-senders}.test.ts',
  'test/sim/{empty-selectors,paging,restart-paging}.test.ts',
  'test/{sim,e2e}/passing-failures.test.ts',
  'test/e2e/no-access.test.ts',
  'test/e2e/dashboard-building.test.ts',
  'test/e2e/{nginx,request-memory}.test.ts',
  'test/e2e/page-{faults,gaps,layout,overview,time,users,values}.test.ts',
  'test/e2e/hive-pushgateway.test.ts',
  'test/{sim,e2e}/secrets.test.ts',
  'test/e2e/{saved-rules,mimirtool-requests}.test.ts',
  'test/sim/{hive-sending,remote-write-backlog}.test.ts',
  'test/{e2e/host,peers/connections}.test.ts',
  'test/twin/notifications.test.ts',
  'test/fuzz/*.test.ts',
  'test/twin/{twin,ingestion,pair}.test.ts',
  'test/sim/{hive-foreign-blocks,promql-scripts}.test.ts',
  'test/e2e/{backup,build,cross-site,dashboards,reload,tool-dump,tracing}.test.ts',
  'test/sim/{embedded-alertmanager,hive-reload-series,hive-reloads,long-replay}.test.ts',
  'test/peers/{minio,nats-tls}.test.ts',
]
