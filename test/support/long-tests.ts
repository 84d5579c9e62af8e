// Test files that `npm run test:long` runs and `npm test` does not, each with the reason.
export const longTests = {
  'test/bench/!(neighbours|web-application).test.ts': 'benchmarks',
  'test/e2e/dashboard-{editing,viewing}.test.ts': 'a browser that waits for polls and outages',
  'test/sim/soak.test.ts': 'a day of samples',
  'test/e2e/{hive,native-histograms}.test.ts': 'the twin test covers these events',
  'test/e2e/hive-{history,losses,node-limit,other-nats,reloads}.test.ts': 'test/sim covers these faults',
}
