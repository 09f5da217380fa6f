import type { Schemas } from '@weftsync/weft'

/** Says who made a change, and how a revert selects them. Programs share the API key `backend`, so their client ids tell them apart. */
export function authorOf({ subject, clientId }: Schemas['HistoryItem']): { name: string; subject?: string; clientId?: string } {
  if (subject && subject !== 'backend') return { name: subject, subject }
  return { name: clientId === 'server' ? 'backend' : clientId, subject: subject ?? undefined, clientId }
}
