// /alertmanager-discovery: the Alertmanagers to which alerts are sent.
import { Megaphone } from 'lucide'
import { useEffect } from 'preact/hooks'
import { goTo, useAddress } from '../navigation/address.ts'
import { showsAlertmanager, useFlags } from '../server/flags.ts'
import { useApi } from '../server/load.ts'
import { newAddress } from '../navigation/old-links.ts'
import { Empty } from '../design/empty.tsx'
import { Notice } from '../design/notice.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { State } from '../design/state.tsx'
import { Table } from '../design/table.tsx'
import { type Trouble, Troubles } from '../parts/troubles.tsx'
import { webLink } from '../text.ts'
import { ownAlertmanager } from '../server/where-alertmanagers-are.ts'

type Alertmanagers = Readonly<
  Record<'activeAlertmanagers' | 'droppedAlertmanagers', readonly Readonly<{ url: string }>[]>
>

export default function AlertmanagersPage() {
  const flags = useFlags()
  const isAgent = flags?.['agent'] === 'true'
  const { answer } = useApi<Alertmanagers>('api/v1/alertmanagers', {
    everyMs: 30_000,
    isEnabled: flags !== null && !isAgent,
  })

  // The failing service discoveries. For the discovery of a scrape job, `alertmanagers` is empty
  const discovery = useApi<readonly Trouble[]>('api/v1/targets/discovery', { everyMs: 30_000 })
  const troubles = (discovery.answer?.data ?? []).filter((trouble) => trouble.alertmanagers !== '')

  /** The fragment of a link that was meant for an Alertmanager, such as `#/silences`; '' if there is none. */
  const link = useAddress().parameters.get('link') ?? ''
  const showsEmbedded = showsAlertmanager(flags)
  useEffect(() => {
    // This server shows the silences and notifications of its embedded Alertmanager itself, so such links redirect
    const address = showsEmbedded ? newAddress(link, 'alertmanager') : null
    if (address !== null && /^(silences|notifications)/.test(address)) goTo(address, { replace: true })
  }, [showsEmbedded, link])

  const discoveredUrls = (answer?.data.activeAlertmanagers ?? []).map(({ url }) =>
    url.replace(/\/api\/v2\/alerts$/, ''),
  )
  /** The address of the embedded Alertmanager; '' if there is none. */
  const embeddedUrl = ownAlertmanager(flags ?? {})
  const activeUrls = [...new Set(embeddedUrl === '' ? discoveredUrls : [embeddedUrl, ...discoveredUrls])]
  const dropped = answer?.data.droppedAlertmanagers ?? []
  return (
    <>
      <PageHeader title="Alertmanagers" about="Where this server sends its alerts." />
      {isAgent && (
        <Empty icon={Megaphone} title="An agent sends no alerts.">
          It evaluates no rules.
        </Empty>
      )}
      <Troubles all={troubles} />
      {link !== '' && <Notice kind="info">The link you followed is for an Alertmanager. Open it there:</Notice>}
      {answer !== null && activeUrls.length === 0 && (
        <Empty icon={Megaphone} title="No Alertmanager receives alerts.">
          Configure <code>alerting.alertmanagers</code> in prometheus.yml, or start the embedded one with{' '}
          <code>--alertmanager.config.file</code>.
        </Empty>
      )}
      {(activeUrls.length > 0 || dropped.length > 0) && (
        <Table columns={['Endpoint', 'Kind', 'State']}>
          {activeUrls.map((url) => (
            <tr key={url}>
              <td class="name">
                {webLink(url) === null ? (
                  <code>{url}</code>
                ) : (
                  <a href={`${url}/${link}`} rel="noopener noreferrer">
                    <code>{url}</code>
                  </a>
                )}
              </td>
              <td>{url === embeddedUrl ? 'embedded in this server' : 'external'}</td>
              <td>
                <State of="good" isBadge>
                  active
                </State>
              </td>
            </tr>
          ))}
          {dropped.map(({ url }) => (
            <tr key={url}>
              <td class="name">
                <code>{url}</code>
              </td>
              <td>external</td>
              <td>
                <State of="off" isBadge>
                  dropped
                </State>
              </td>
            </tr>
          ))}
        </Table>
      )}
    </>
  )
}
