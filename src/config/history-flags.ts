// Flags of `promhive serve` for long-term storage in a bucket. Only the first one is required.
// A flag is declared as `kind(default or options, help)`; the first argument is optional, and `initial` is the default.
// `onlyIn('server', …)` refuses the flags with --agent.
import { bool, choice, duration, int, onlyIn, size, text, texts } from './flag-table.ts'

export const historyFlagTable = onlyIn('server', {
  'objstore.config-file': text(
    { initial: '', placeholder: '<path>' },
    'File that configures a bucket, in the format of Thanos: blocks are uploaded to it, and queries read all its blocks.',
  ),
  'objstore.config': text(
    { initial: '', placeholder: '<content>' },
    'The configuration of the bucket as YAML, instead of --objstore.config-file.',
  ),
  'history.cache-size': size('10GB', 'Maximum disk space for caching data of the bucket.'),
  'history.compact': choice(
    { initial: 'auto', values: ['auto', 'on', 'off'] },
    'Merge blocks in the bucket, up to two weeks each, and downsample them. auto: the blocks of this server, unless another compactor merges them. on: the blocks of all servers. off: none.',
  ),
  'history.delete-other-servers': bool(
    'With --history.compact=on, apply deletions, --retention.resolution-* and --compact.enable-vertical-compaction to the blocks of other servers too.',
  ),
  'history.rules-read-other-servers': bool(
    'Let rules read the blocks of all servers in the bucket. By default, a selector must ask for another server by an external label.',
  ),
  'delete-delay': duration('48h', 'How long blocks that are marked for deletion stay in the bucket.'),
  'compact.enable-vertical-compaction': bool('Merge blocks in the bucket whose times overlap. This cannot be undone.'),
  'retention.resolution-raw': duration('0d', 'How long to keep raw samples in the bucket. 0d: forever.'),
  'retention.resolution-5m': duration(
    '0d',
    'How long to keep data that is downsampled to 5 minutes in the bucket. 0d: forever.',
  ),
  'retention.resolution-1h': duration(
    '0d',
    'How long to keep data that is downsampled to 1 hour in the bucket. 0d: forever.',
  ),
  'query.replica-label': texts(
    { placeholder: '<name>' },
    'Label that distinguishes servers with the same targets: queries merge their series in the bucket. May be repeated.',
  ),
  'query.external-labels': bool(
    'Add the external labels to the samples of this server in query results, as Thanos’ querier does.',
  ),
  'query.auto-downsampling': bool(
    'true',
    'Read downsampled points of the bucket if the steps of a query are large, and its samples exceed --query.raw-samples-max.',
  ),
  'query.raw-samples-max': int(
    '50000000',
    'Estimated number of samples in the bucket above which a selector may read downsampled points. 0: always, as in Thanos.',
  ),
})
