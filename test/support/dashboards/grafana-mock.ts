// The parts of Grafana's HTTP API that an import reads, as its documentation describes them. Pages have two hits, to
// exercise paging.

export const grafanaToken = 'glsa_secret'

/** Returns status and JSON. All dashboards are in the folder Teams/Shop. */
export function grafanaResponse(
  { dashboards, library = {} },
  path: string,
  authorization: string | undefined,
): [number, unknown] {
  if (authorization !== `Bearer ${grafanaToken}`) return [401, { message: 'Unauthorized' }]
  const { pathname, searchParams } = new URL(path, 'http://localhost')
  const uid = decodeURIComponent(pathname.split('/').at(-1)!)
  if (pathname === '/api/search') {
    const hits =
      searchParams.get('type') === 'dash-folder'
        ? [
            { uid: 'teams', title: 'Teams' },
            { uid: 'shop', title: 'Shop', folderUid: 'teams', folderTitle: 'Teams' },
          ]
        : dashboards.map((one) => ({ uid: one.uid, title: one.title, folderUid: 'shop', folderTitle: 'Shop' }))
    const page = Number(searchParams.get('page'))
    return [200, hits.slice(2 * page - 2, 2 * page)]
  }
  if (pathname === '/api/prometheus/grafana/api/v1/rules')
    return [200, { status: 'success', data: { groups: [{ name: 'shop', rules: [{ name: 'Checkout is slow' }] }] } }]
  if (pathname.startsWith('/api/library-elements/') && uid in library)
    return [200, { result: { uid, kind: 1, model: library[uid] } }]
  const newer = dashboards.find((one) => one.uid === uid && 'elements' in one)
  if (newer !== undefined) {
    const resourcePath = `/apis/dashboard.grafana.app/v2beta1/namespaces/org-2/dashboards/${uid}`
    return pathname === resourcePath
      ? [200, { kind: 'Dashboard', metadata: { name: uid }, spec: { ...newer, uid: undefined } }]
      : [406, { message: `dashboard api version not supported, use ${resourcePath} instead` }]
  }
  const dashboard = pathname.startsWith('/api/dashboards/uid/') && dashboards.find((one) => one.uid === uid)
  return dashboard ? [200, { dashboard, meta: {} }] : [404, { message: 'Not found' }]
}
