// Makes all files of the status page. They depend on nothing but the public status.
import type { PublicStatus } from '../public-status.ts'
import { badgeSvg } from './badge.ts'
import { feedXml } from './feed.ts'
import { statusJson } from './json.ts'
import { badgeFile, feedFile, jsonFile, pageFile } from './names.ts'
import { pageHtml } from './page.ts'

export type PageFile = Readonly<{ name: string; contentType: string; text: string }>

/** Lets a CDN take the load of an outage, but never serve a page long after it was replaced. */
export const cacheControl = 'public, max-age=15, must-revalidate'

export function pageFiles(status: PublicStatus): PageFile[] {
  return [
    { name: pageFile, contentType: 'text/html; charset=utf-8', text: pageHtml(status) },
    { name: jsonFile, contentType: 'application/json', text: statusJson(status) },
    { name: feedFile, contentType: 'application/atom+xml; charset=utf-8', text: feedXml(status) },
    ...status.services.map((service) => ({
      name: badgeFile(service.id),
      contentType: 'image/svg+xml',
      text: badgeSvg(service, status),
    })),
  ]
}
