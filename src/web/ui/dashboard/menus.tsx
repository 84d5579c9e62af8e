// The items of the menus at the top of a dashboard.
import { Check, Download, Eye, EyeOff, Link, Monitor } from 'lucide'
import { useEffect, useState } from 'preact/hooks'
import type { DashboardData } from '../../../../protocols/http/dashboards/dashboards.ts'
import { copyText } from '../browser/copy.ts'
import { MenuItem, MenuItems } from '../design/menu.tsx'

const intervals = ['', '5s', '10s', '30s', '1m', '5m', '15m', '30m', '1h']
const confirmationMs = 1_000

/** The intervals of the automatic refresh. `refresh` is the current one, which is listed even if it is unusual. */
export const Intervals = ({ refresh, choose }: Readonly<{ refresh: string; choose: (interval: string) => void }>) => (
  <MenuItems>
    {[...new Set([...intervals, refresh])].map((interval) => (
      <MenuItem key={interval} isChosen={interval === refresh} onClick={() => choose(interval)}>
        {interval === '' ? 'Off' : `Every ${interval}`}
      </MenuItem>
    ))}
  </MenuItems>
)

export type ActionsProps = Readonly<{
  dashboard: DashboardData
  /** Returns the URL to share. */
  link: () => string
  /** Whether graphs show alerts, restarts and new versions. */
  hasMarks: boolean
  setMarks: (isOn: boolean) => void
  enterKiosk: () => void
  close: () => void
}>

export const Actions = ({ dashboard: { uid }, link, hasMarks, setMarks, enterKiosk, close }: ActionsProps) => (
  <MenuItems>
    <CopyLink link={link} close={close} />
    <MenuItem icon={Monitor} onClick={enterKiosk}>
      Kiosk mode
    </MenuItem>
    <MenuItem
      icon={hasMarks ? EyeOff : Eye}
      onClick={() => {
        setMarks(!hasMarks)
        close()
      }}
    >
      {hasMarks ? 'Hide' : 'Show'} alerts, restarts and deployments
    </MenuItem>
    <MenuItem
      icon={Download}
      href={`api/promhive/dashboard/source?${new URLSearchParams({ uid }).toString()}`}
      download={`${uid}.json`}
      onClick={close}
    >
      Export JSON
    </MenuItem>
  </MenuItems>
)

/** The menu stays open for a moment, to confirm the copy. */
export function CopyLink({ link, close }: Pick<ActionsProps, 'link' | 'close'>) {
  const [isCopied, setCopied] = useState(false)
  useEffect(() => {
    if (!isCopied) return
    const timer = window.setTimeout(close, confirmationMs)
    return () => window.clearTimeout(timer)
  }, [isCopied])
  return (
    <MenuItem icon={isCopied ? Check : Link} onClick={() => void copyText(link()).then(setCopied)}>
      <span aria-live="polite">{isCopied ? 'Copied' : 'Copy link'}</span>
    </MenuItem>
  )
}
