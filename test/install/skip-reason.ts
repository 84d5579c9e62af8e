import { missingPrograms } from '../support/processes.ts'

/**
 * Why a test of this folder is skipped, or ''. They have their own script, because other tests may rebuild the dist/
 * that they pack.
 */
export const skipReason = (...programs: readonly string[]): string =>
  process.env['INSTALL'] === '1' ? missingPrograms(...programs) : '(skipped unless run by npm run test:install)'
