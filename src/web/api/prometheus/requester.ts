// Finds who has sent a request. Caller and tenant are verified, but any client can name any dashboard.
import { panelHeaders } from '../../../../protocols/http/usage/query-costs.ts'
import { boundedName, tenantText, type Requester } from '../../../core/model/usage/requester.ts'
import type { ApiRequest } from '../edge/routes.ts'

export type RequesterRequest = Pick<ApiRequest, 'caller' | 'webUser' | 'remoteAddress' | 'scope' | 'header'>

export function requesterOf(request: RequesterRequest): Requester {
  // The tenants to which the request is restricted, such as `shop|bank`; '' if it is not restricted
  const tenant = tenantText(request.scope?.matchers, request.caller?.scopeLabel ?? '')
  return { caller: callerOf(request), tenant, dashboard: dashboardOf(request) }
}

function callerOf({ caller, webUser, remoteAddress }: RequesterRequest): Requester['caller'] {
  // Without an access file, `caller` is null, and only the user of the web configuration is known
  const name = caller === null ? webUser() : caller.name
  if (name === '') return { kind: 'address', name: remoteAddress }
  return { kind: caller?.provedBy === 'token' ? 'token' : 'user', name: boundedName(name) }
}

function dashboardOf({ header }: RequesterRequest): Requester['dashboard'] {
  if (header(panelHeaders.dashboard) === '') return null
  // `boundedName` shortens a text to one short line
  const headerText = (name: string): string => boundedName(decodeHeader(header(name)))
  return {
    kind: header(panelHeaders.source) === 'promhive' ? 'promhive' : 'grafana',
    uid: headerText(panelHeaders.dashboard),
    title: headerText(panelHeaders.dashboardTitle),
    panel: headerText(panelHeaders.panel),
    panelTitle: headerText(panelHeaders.panelTitle),
  }
}

/**
 * Depending on its version, Grafana sends UTF-8 or percent-encodes what is not ASCII. It never encodes a percent sign,
 * so a title such as `CPU %` must stay as it is.
 */
function decodeHeader(value: string): string {
  const mayBeEncoded = /[%\x80-\xff]/.test(value)
  if (!mayBeEncoded) return value

  // Node reads headers as Latin-1, so each character is one byte
  const unescaped = value.replace(/%([0-9A-F]{2})/g, (_, hex: string) => String.fromCharCode(parseInt(hex, 16)))
  const bytes = Buffer.from(unescaped, 'latin1')
  const text = bytes.toString()
  const isUtf8 = bytes.equals(Buffer.from(text))
  return isUtf8 ? text : value
}
