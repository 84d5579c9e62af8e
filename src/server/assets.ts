// Serves the static files of the web application and of --web.user-assets. The HTTP server has already removed `.` and
// `..` from paths. Here, symbolic links are resolved as well, and files outside of the directory are refused.
import { readFileSync, realpathSync, statSync } from 'node:fs'
import { extname, join, sep } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { AssetsBackend } from '../web/api/edge/web-application.ts'
import { PromhiveError } from '../core/base/errors.ts'
import { errnoOf, isInaccessible } from '../core/base/file-errors.ts'
import { pathExists } from '../core/ports/node/exists.ts'
import { limits } from '../core/base/limits.ts'

const contentTypes: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.json': 'application/json',
  '.svg': 'image/svg+xml',
  '.png': 'image/png',
  '.jpg': 'image/jpeg',
  '.ico': 'image/x-icon',
  '.woff2': 'font/woff2',
  '.txt': 'text/plain; charset=utf-8',
}

/**
 * The content of a file below a directory; null if there is none. Throws TOO_LARGE, or UNAVAILABLE if it is
 * inaccessible.
 */
export function readBelow(directory: string, path: string): Uint8Array | null {
  try {
    const root = realpathSync(directory)
    const file = realpathSync(join(root, path))
    if (!file.startsWith(root + sep)) return null

    const { size } = statSync(file)
    if (!statSync(file).isFile()) return null
    if (size > limits.configBytesMax)
      throw new PromhiveError('TOO_LARGE', `cannot serve ${path}: ${size} bytes, limit ${limits.configBytesMax}`)
    return readFileSync(file)
  } catch (thrown) {
    if (thrown instanceof PromhiveError) throw thrown
    if (isInaccessible(thrown))
      throw new PromhiveError('UNAVAILABLE', `cannot read ${path}: ${errnoOf(thrown)}`, { errno: errnoOf(thrown) })
    return null
  }
}

/** The web application that `npm run build` has made from src/web/ui; null if it has not been built. */
export function webApplication(): AssetsBackend | null {
  // The first path applies when this code runs from the built bundle, and the second when it runs from src/
  const candidates = ['../../ui', '../../dist/ui'].map((path) => fileURLToPath(new URL(path, import.meta.url)))
  const directory = candidates.find((path) => pathExists(`${path}/index.html`))
  return directory === undefined ? null : userAssets(directory)
}

/** Serves the files of a directory. Null if `directory` is '', because the flag is not given. */
export function userAssets(directory: string): AssetsBackend | null {
  if (directory === '') return null
  return {
    find: async (path) => {
      const bytes = readBelow(directory, path)
      if (bytes === null) return null

      const extension = extname(path).toLowerCase()
      return { bytes, contentType: contentTypes[extension] ?? 'application/octet-stream' }
    },
  }
}
