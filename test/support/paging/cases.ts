// What the fixed cases of paging share.
import { expect, onTestFinished } from 'vitest'
import { defaultGroupIntervalMs, Site, type SiteOptions } from './site.ts'

export const brokenRule = { alert: 'Broken', expr: 'broken == 1' }
export const inOneGroup = (...rules) => ({ '/rules.yml': [{ name: 'g', rules }] })
/** A scrape, an evaluation and a flush of the alert's group, in seconds. */
export const notifiedWithin = 15 + 15 + defaultGroupIntervalMs / 1000 + 1

export function started(options: SiteOptions): Site {
  const site = new Site(options)
  onTestFinished(({ task }) => {
    if (task.result?.state === 'fail' && process.env['EVENTS'] === '1') console.log(site.world.log.join('\n'))
    site.world.end()
  })
  site.start()
  return site
}

/** A site with one host, whose alert `Broken h0` has paged. */
export async function paged(options: Partial<SiteOptions> & { isHive: boolean }) {
  const host = { broken: 1 }
  const site = started({ hosts: { h0: () => `broken ${host.broken}` }, rules: inOneGroup(brokenRule), ...options })
  expect(await site.pagesWithin(200)).toEqual(['Broken h0 firing'])
  return { site, host }
}

/** Stops all servers for a time. Returns what the pager got meanwhile. */
export async function restart(site: Site, downSeconds: number, hasEvent = true): Promise<string[]> {
  if (hasEvent) await site.stop()
  const pages = await site.pagesWithin(downSeconds)
  if (hasEvent) site.start()
  return pages
}
