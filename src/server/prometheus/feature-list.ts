// The content of /api/v1/features, except for the features that the HTTP layer (src/web/api) adds itself.
import { discoveryKinds } from '../../ingest/discovery/open.ts'
import { promqlFeatureFlags } from '../../promql/features.ts'
import { prometheusFunctions } from '../../alerting/template/functions.ts'
import type { Settings } from './settings.ts'

export function featureList({ features, flags, promql }: Settings): Record<string, Record<string, boolean>> {
  const language = promqlFeatureFlags(promql)
  return {
    prometheus: {
      agent_mode: flags.agent,
      auto_reload_config: flags['config.auto-reload'] || features.has('auto-reload-config'),
      server_mode: !flags.agent,
      stringlabels: true,
    },
    promql: language.promql,
    promql_operators: language.operators,
    promql_functions: language.functions,
    rules: {
      auto_recording_metadata: features.has('auto-recording-metadata'),
      concurrent_rule_eval: features.has('concurrent-rule-eval'),
      keep_firing_for: true,
      query_offset: true,
      recording_rule_metadata: true,
      type_and_unit_labels: features.has('type-and-unit-labels'),
    },
    scrape: {
      extra_scrape_metrics: true,
      metadata_relabeling: features.has('metadata-relabeling'),
      openmetrics2: features.has('openmetrics2'),
      ...(features.has('st-synthesis') && { 'st-synthesis': true }),
      start_timestamp_zero_ingestion: features.has('created-timestamp-zero-ingestion'),
      type_and_unit_labels: features.has('type-and-unit-labels'),
    },
    service_discovery_providers: Object.fromEntries(discoveryKinds.map((kind) => [kind, true])),
    templating_functions: Object.fromEntries(Array.from(prometheusFunctions.keys(), (name) => [name, true])),
    tsdb: {
      delayed_compaction: false,
      exemplar_storage: features.has('exemplar-storage'),
      histograms_st_encoding: features.has('histograms-st-encoding') || features.has('st-storage'),
      isolation: true,
      native_histograms: true,
      st_storage: features.has('st-storage'),
      use_uncached_io: false,
      xor2_encoding: true,
    },
  }
}
