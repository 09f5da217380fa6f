// How the page talks to its backend.

export const room = new URLSearchParams(location.search).get('room') ?? 'board'
export const roomUrl = `/api/rooms/${encodeURIComponent(room)}`

/** Calls a route of this room. It throws the backend's explanation if that refuses. */
export async function call<T>(path: string, init?: RequestInit): Promise<T> {
  const response = await fetch(roomUrl + path, { signal: AbortSignal.timeout(60_000), ...init })
  if (response.status === 401) location.assign(`/login.html${location.search}`)
  if (!response.ok) throw new Error(await response.text())
  return (response.status === 204 ? undefined : await response.json()) as T
}

export function report(error: unknown) {
  const problem = document.getElementById('problem')!
  problem.textContent = error instanceof Error ? error.message : String(error)
  problem.hidden = false
  problem.onclick = () => (problem.hidden = true)
}
