// The keys of the cost tables. Nodes exchange them, so their format must not change. A key has three lines:
//
//   table        tenant   detail                    name
//   ──────────   ──────   ───────────────────────   ─────────────────────────────
//   tenant       tenant                             tenant
//   caller       tenant   kind of the caller        its name
//   query        tenant                             text, which may have more lines
//   rule_group   tenant   file                      name of the group
//   dashboard    tenant   kind of the dashboard     uid
//   panel        the key of its dashboard, and in a fourth line the panel's id
//
// Every key has the tenant, so that each tenant can be shown its own part of a dashboard or a query.

export type KeyParts = Readonly<{ tenant: string; detail: string; name: string }>

export const costKey = (tenant: string, detail: string, name: string): string => [tenant, detail, name].join('\n')

export function partsOfKey(key: string): KeyParts {
  const [tenant = '', detail = '', ...nameLines] = key.split('\n')
  return { tenant, detail, name: nameLines.join('\n') }
}

export const panelKey = (dashboardKey: string, panel: string): string => [dashboardKey, panel].join('\n')

export function partsOfPanelKey(key: string): Readonly<{ dashboardKey: string; panel: string }> {
  const lastBreak = key.lastIndexOf('\n')
  return { dashboardKey: key.slice(0, lastBreak), panel: key.slice(lastBreak + 1) }
}
