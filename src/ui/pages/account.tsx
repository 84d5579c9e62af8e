// /account: who the server takes the user for, and where the user's rights come from.
import { caller } from '../server/caller.ts'
import { Table } from '../design/table.tsx'

export default function AccountPage() {
  if (caller === null) return <p class="empty">This server has no access file, so everybody may do everything.</p>
  const { name, groups, grants, claims, warning } = caller
  return (
    <>
      <h1>Account</h1>
      <p>Name: {name || 'anonymous'}</p>
      <p>Groups: {groups.join(', ') || 'none'}</p>
      {warning !== undefined && <p class="notice">{warning}</p>}
      <h2>Grants that match</h2>
      {grants.length === 0 ? (
        <p>No grant of the access file has this name or one of these groups.</p>
      ) : (
        <Table columns={['Through', 'Rights', 'Tenants']}>
          {grants.map(({ through, rights, tenants }, i) => (
            <tr key={i}>
              <td>{through}</td>
              <td>{rights.join(', ')}</td>
              <td>{tenants?.join(', ') ?? 'all'}</td>
            </tr>
          ))}
        </Table>
      )}
      {claims !== undefined && (
        <>
          <h2>Claims of the provider</h2>
          <Table columns={['Claim', 'Value']}>
            {Object.entries(claims).map(([claim, value]) => (
              <tr key={claim}>
                <td>{claim}</td>
                <td>{value}</td>
              </tr>
            ))}
          </Table>
        </>
      )}
    </>
  )
}
