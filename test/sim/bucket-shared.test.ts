// Several servers in one bucket.
import { describe, expect, it } from 'vitest'
import { newStore, Scraped } from '../support/buckets/scraped.ts'

describe('rules', () => {
  /** The server `eu` with 16 samples, and the number of those that `us` has uploaded. */
  async function shared(flags) {
    const us = await Scraped.server(Object.assign(newStore(), { labels: { cluster: 'us', job: 'test' } }))
    await us.scrape(3)
    const ofUs = (await us.catalog()).blocks.reduce((sum, { samples }) => sum + samples / 2, 0)
    const eu = await Scraped.server(us.store.sharedWith({ cluster: 'eu', job: 'test' }, flags))
    await eu.scrape(4)
    expect(ofUs).toBeGreaterThan(0)
    expect(await eu.count()).toEqual([16 + ofUs])
    return { eu, ofUs }
  }

  it('read another server only if a selector asks for it, and otherwise do not need the bucket', async () => {
    const { eu, ofUs } = await shared()
    for (const selector of ['a', 'a{job="test"}', 'a{cluster!="test"}', 'a{cluster=~".*"}'])
      expect(await eu.ruleCount(selector), selector).toEqual([16])
    for (const selector of ['a{cluster="us"}', 'a{cluster=~"eu|us"}', 'a{cluster!=""}'])
      expect(await eu.ruleCount(selector), selector).toEqual([ofUs])
    expect(await eu.ruleCount('a{cluster!="eu"}')).toEqual([16 + ofUs])
    eu.store.isAway = true
    await eu.system.crash()
    expect(await eu.ruleCount()).toEqual([16])
    expect(String(await eu.ruleCount('a{cluster="us"}').catch(String))).toContain('the bucket is away')
  })

  it('read all servers with a flag', async () => {
    const { eu, ofUs } = await shared(['--history.rules-read-other-servers'])
    expect(await eu.ruleCount()).toEqual([16 + ofUs])
  })
})
