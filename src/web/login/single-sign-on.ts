// Opens the section `oidc` of an access file.
import type { SingleSignOn } from '../api/edge/access/options.ts'
import { onFirstUse } from '../../core/base/first-use.ts'
import type { OidcConfig } from '../../config/provider-config.ts'
import { readSecret } from './secret-file.ts'

/** The provider chooses the client secret, so only an empty one is refused. */
const clientSecretCharsMin = 1

/** `settings` are those whose change must end all sessions. Throws CONFIG_INVALID if the secret cannot be read. */
export function openSingleSignOn(config: OidcConfig): SingleSignOn & Readonly<{ settings: readonly string[] }> {
  const clientSecret = readSecret('oidc.client_secret_file', config.client_secret_file, clientSecretCharsMin)
  const provider = onFirstUse(async () => {
    const { OidcProvider } = await import('./oidc-provider.ts')
    return new OidcProvider(config, clientSecret)
  })

  return {
    sessionMs: config.session_duration,
    provider: {
      begin: async (...request) => (await provider()).begin(...request),
      finish: async (url, checks) => (await provider()).finish(url, checks),
    },
    settings: [
      config.issuer,
      config.client_id,
      clientSecret.reveal(),
      config.user_claim,
      config.groups_claim,
      ...(config.allow_unverified_email ? ['unverified'] : []),
    ],
  }
}
