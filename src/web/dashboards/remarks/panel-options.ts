// The options of each kind of panel, from Grafana's schema. Each one is applied, only cosmetic, or has a rule for its
// supported values: `off` accepts only false, and `reducer` the known functions that reduce a series to one value. For
// any other option or value, the panel shows a remark that it is not applied, so a new option of Grafana cannot go
// unnoticed.
import type { PanelKind } from '../../../../protocols/http/dashboards/dashboards.ts'
import { numberOf } from '../json.ts'
import { any, anything, off, oneOf, reducer, type Rules } from './options.ts'

// `any(...names)` makes rules that accept all values of these options. Its two aliases document why they are accepted.
/** Promhive applies these options. */
const applied = any
/** Promhive ignores these options, but the panel still shows the same values. */
const cosmetic = any

const legend: Rules = {
  ...applied('showLegend', 'show', 'displayMode', 'placement', 'sortBy', 'sortDesc'),
  ...cosmetic(
    'asTable',
    'isVisible',
    'limit',
    'overflow',
    'width',
    'values',
    'enableFacetedFilter',
    'facetedFilterPinned',
  ),
  calcs: reducer,
}
const chartRules: Rules = { legend, ...cosmetic('tooltip') }
const timeChartRules: Rules = { ...chartRules, ...cosmetic('annotations'), timezone: oneOf('browser') }
const singleValueRules: Rules = {
  reduceOptions: { ...applied('fields', 'limit', 'values'), calcs: reducer },
  ...cosmetic('orientation', 'text'),
}
const sizeRules = cosmetic('sizing', 'minVizWidth', 'minVizHeight', 'maxVizHeight')
const linearScale: Rules = { type: oneOf('linear'), ...cosmetic('log', 'linearThreshold') }

export const panelOptions: Readonly<Partial<Record<PanelKind, Rules>>> = {
  graph: {
    ...timeChartRules,
    ...cosmetic('orientation', 'disableKeyboardEvents'),
    xField: oneOf('Time'),
    timeCompare: off,
  },
  columns: {
    ...chartRules,
    ...applied('orientation', 'showValue', 'stacking', 'xField', 'oldSeriesAxis'),
    ...cosmetic('barRadius', 'barWidth', 'groupWidth', 'fullHighlight', 'text'),
    ...cosmetic('xTickLabelMaxLength', 'xTickLabelRotation', 'xTickLabelSpacing'),
    colorByField: off,
  },
  stat: {
    ...singleValueRules,
    ...applied('colorMode', 'graphMode', 'textMode', 'showPercentChange'),
    ...cosmetic('justifyMode', 'percentChangeColorMode', 'wideLayout'),
  },
  gauge: {
    ...singleValueRules,
    ...sizeRules,
    ...cosmetic('shape', 'barShape', 'barWidthFactor', 'effects', 'endpointMarker', 'segmentCount', 'segmentSpacing'),
    ...cosmetic('showThresholdLabels', 'showThresholdMarkers', 'neutral', 'sparkline'),
    ...applied('textMode'),
  },
  bars: {
    ...singleValueRules,
    ...sizeRules,
    ...applied('namePlacement'),
    ...cosmetic('displayMode', 'showUnfilled', 'valueMode', 'legend'),
  },
  // The list beside a pie always has names, values and percentages
  pie: { ...singleValueRules, ...applied('pieType', 'sort'), ...cosmetic('displayLabels', 'legend', 'tooltip') },
  table: {
    ...applied('frameIndex', 'showHeader', 'sortBy', 'oldSort'),
    ...cosmetic(
      'cellHeight',
      'maxRowHeight',
      'enablePagination',
      'pageSize',
      'frozenColumns',
      'showTypeIcons',
      'disableKeyboardEvents',
    ),
    footer: { ...applied('show', 'fields', 'countRows'), ...cosmetic('enablePagination'), reducer },
  },
  // If `combine` is off and several series are counted together anyway, the panel shows its own note about that
  histogram: { ...chartRules, ...applied('combine'), bucketSize: oneOf(0), bucketCount: off, bucketOffset: oneOf(0) },
  timeline: {
    ...timeChartRules,
    ...applied('mergeValues', 'showValue'),
    ...cosmetic('alignValue', 'rowHeight', 'colWidth', 'perPage'),
  },
  heat: {
    // settings.ts checks `calculation` while it is in use
    ...applied('calculate', 'calculation', 'cellValues', 'color', 'legend'),
    ...cosmetic('annotations', 'cellGap', 'cellRadius', 'exemplars', 'selectionMode', 'showValue', 'tooltip'),
    // By default, Grafana hides cells up to 1e-9, which are the empty ones
    filterValues: { le: (value) => (numberOf(value) ?? 0) <= 1e-9, ge: off },
    rowsFrame: { ...cosmetic('value'), layout: oneOf('auto', 'le', 'unknown'), yBucketScale: linearScale },
    yAxis: {
      ...applied('unit'),
      ...cosmetic('decimals', 'reverse', 'axisLabel', 'axisPlacement', 'axisWidth', 'axisSoftMin', 'axisSoftMax'),
      ...cosmetic('axisBorderShow', 'axisCenteredZero', 'axisColorMode', 'axisGridShow'),
      scaleDistribution: linearScale,
      min: oneOf(0, '0'),
      max: off,
    },
  },
  text: { ...applied('content', 'mode'), ...cosmetic('code'), renderMode: oneOf('once') },
  dashboards: {
    ...applied('query', 'tags', 'maxItems', 'keepTime', 'includeVars'),
    ...cosmetic('showFolderNames', 'showHeadings'),
    showSearch: oneOf(true),
    showStarred: off,
    showRecentlyViewed: off,
    folderId: oneOf(0),
    folderUID: off,
  },
  // Grafana publishes no schema for this panel. Source: UnifiedAlertListOptions, and the panel of its earlier alerting
  alerts: {
    ...applied(
      'alertName',
      'alertInstanceLabelFilter',
      'stateFilter',
      'sortOrder',
      'maxItems',
      'viewMode',
      'groupMode',
      'groupBy',
    ),
    ...cosmetic('showInstances', 'statThresholds'),
    datasource: (name) => name !== '-- Grafana --',
    statColorMode: oneOf('none'),
    statValueMappings: off,
    showInactiveAlerts: off,
    dashboardAlerts: off,
    folder: off,
    showOptions: oneOf('current'),
    dashboardTitle: off,
    folderId: oneOf(0),
    tags: off,
  },
}

const optionsOfAllKinds = Object.values(panelOptions).flatMap((rules) => Object.keys(rules))

/** Options that are ignored, as in Grafana: files keep those of a panel's previous kind, and of older versions. */
export const leftOverOptions: Rules = {
  ...Object.fromEntries(optionsOfAllKinds.map((name) => [name, anything])),
  ...any('alertThreshold', 'dataLinks', 'fieldOptions', 'tooltipOptions', 'graph', 'showRowNums'),
}
