// /api/v1/features: the capabilities of this server.
import type { FeaturesData } from '../../../../protocols/http/prometheus-responses.ts'
import { success } from '../edge/envelope.ts'
import type { Edge } from './backend.ts'
import { type ApiRoute, json } from './openapi-operation.ts'
import { flag, mapOf } from './openapi-schemas.ts'
import type { ApiOptions } from './options.ts'

export function featureRoute({ backend, options }: Edge): ApiRoute {
  const { status } = backend
  return {
    methods: ['GET'],
    path: '/api/v1/features',
    right: 'read',
    forTenants: true,
    openapi: {
      tag: 'features',
      id: 'get-features',
      summary: 'What this server can do, by category',
      response: json('FeaturesOutputBody', mapOf(mapOf(flag))),
    },
    handler: () => success(features(options, status.features())),
  }
}

/** Merges the features of the API with those of the rest of the program. Names are sorted, as in Go's JSON objects. */
export function features(options: ApiOptions, otherFeatures: FeaturesData): FeaturesData {
  const merged: Record<string, Record<string, boolean>> = {
    api: {
      admin: options.enableAdminApi,
      exclude_alerts: true,
      label_values_match: true,
      lifecycle: options.enableLifecycle,
      metadata_default_time_range: options.listRangeMsDefault > 0,
      'openapi_3.1': true,
      'openapi_3.2': true,
      otlp_write_receiver: options.enableOtlpReceiver,
      query_cost: options.enableQueryCost,
      query_stats: true,
      query_warnings: true,
      remote_write_receiver: options.enableRemoteWriteReceiver,
      search: options.enableSearch,
      search_fuzz_alg_jarowinkler: true,
      search_fuzz_alg_subsequence: true,
      time_range_labels: true,
      time_range_series: true,
    },
    otlp_receiver: { delta_conversion: options.otlpDeltaToCumulative, native_delta_ingestion: options.otlpNativeDelta },
    ui: { ui_v2: false, ui_v3: true },
  }
  for (const [category, names] of Object.entries(otherFeatures)) merged[category] = { ...merged[category], ...names }
  for (const [category, names] of Object.entries(merged)) merged[category] = sortedByKey(names)
  return sortedByKey(merged)
}

function sortedByKey<T>(object: Record<string, T>): Record<string, T> {
  const keys = Object.keys(object).sort()
  return Object.fromEntries(keys.map((key) => [key, object[key]!]))
}
