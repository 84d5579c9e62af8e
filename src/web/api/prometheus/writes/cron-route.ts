// The route to which a cron job reports that it has run. The job's token is its only credential, and opens no other
// route.
import { cronReportPath } from '../../../../../protocols/http/checks.ts'
import { PromhiveError } from '../../../../core/base/errors.ts'
import { failure, noContent } from '../../edge/envelope.ts'
import { badRequest } from '../../edge/form.ts'
import { readBody } from '../../edge/read-body.ts'
import type { Route } from '../../edge/routes.ts'

export interface CronBackend {
  /** Rejects with FORBIDDEN if no job has the name and the token, and with UNAVAILABLE if that is not known yet. */
  report(name: string, token: string, exitCode: number): Promise<void>
}

/** Everybody may send a request here, so it gets far less room than a form. */
const bodyBytesMax = 4096

export function cronRoute({ cron }: Readonly<{ cron: CronBackend }>): Route {
  return {
    methods: ['POST'],
    path: `${cronReportPath}/:name`,
    right: 'none',
    hasOwnCredential: true,
    ownBody: true,
    async handler(request) {
      const { form, parameters } = request
      const body = await readBody(request, bodyBytesMax)
      if (body === null) throw new PromhiveError('TOO_LARGE', `a report may have at most ${bodyBytesMax} bytes`)
      form.add(new TextDecoder().decode(body.bytes).trim())
      body.release()

      // There is no default, because a misspelled field would then report each failure as a success
      const exitCode = form.first('exit_code')
      if (!/^-?\d{1,10}$/.test(exitCode)) throw badRequest('exit_code must be a whole number: 0 for success')

      try {
        await cron.report(parameters['name']!, form.first('token'), Number(exitCode))
      } catch (thrown) {
        // Like Prometheus, the rest of this API gives such errors the status 500, which suggests a fault
        const isTemporary = thrown instanceof PromhiveError && thrown.code === 'UNAVAILABLE'
        if (isTemporary) return failure(503, 'unavailable', thrown.message)
        throw thrown
      }
      return noContent
    },
  }
}
