// Tells whether a web configuration keeps strangers from its port.
import { webFiles } from '../config/node/web-files.ts'
import { WebConfigFile } from '../web/api/edge/web-security.ts'

/** Returns a function, because the file may change while the server runs. `path` is '' for no file. */
export function restrictionCheck(path: string): () => boolean {
  if (path === '') return () => false
  const file = new WebConfigFile(path, webFiles)
  return () => restrictsAccess(file)
}

/** Whether clients need a password or a trusted certificate. */
export function restrictsAccess(file: WebConfigFile): boolean {
  try {
    const { users, tls } = file.current()
    return Object.keys(users).length > 0 || tls?.clientAuth === 'RequireAndVerifyClientCert'
  } catch {
    // A listener with an invalid file refuses all requests, and logs the reason.
    return true
  }
}
