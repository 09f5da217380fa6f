// Finds the editor's asset manager and its function `render`. Version 1 of the editor gives them only to Vue components, so this searches
// Vue's tree.

/** The editor's `assetProvider`. */
export interface Provider {
  upload: (blob: Blob, id: string, metadata?: object) => Promise<object>
  resolveUrl: (id: string) => Promise<string>
  storage?: string
  /** Only the editor's local provider has this. It is private. */
  getStore?: () => Promise<{ get: (id: string) => Promise<{ blob: Blob } | undefined> }>
  maxRetries?: number
  retryDelay?: number
}

type Listeners = Set<(id: string, error?: Error) => void>

/** With the private parts of asset-sync 1.0. */
export interface AssetManager {
  provider: Provider
  startListeners?: Listeners
  completeListeners?: Listeners
  errorListeners?: Listeners
  upload: (id: string, blob: Blob, metadata?: object) => Promise<void>
  cancelUpload: (id: string) => Promise<void>
  resumePendingUploads: () => Promise<void>
  getDisplayUrl: (id: string, size: object) => Promise<string | null>
  hasPendingUpload: (id: string) => boolean
  isUploading: (id: string) => boolean
}

interface Canvas {
  getEditor(): object | null
  getAssetManager?(): AssetManager | null
}

interface Component {
  provides: Record<symbol, Canvas | undefined>
  exposed?: { render?: () => Promise<void> } | null
  subTree?: VNode
}

/** The parts of the component `WovenCanvas`. */
export interface CanvasParts {
  manager?: AssetManager
  /** Runs one frame of the editor. */
  render?: () => Promise<void>
}

interface VNode {
  component?: Component | null
  suspense?: { activeBranch?: VNode; pendingBranch?: VNode } | null
  children?: unknown
}

export interface Editor {
  _getContext?(): { resources?: { domElement?: HTMLElement | null } }
}

const canvasKey = Symbol.for('__woven_canvas__')

export const elementOf = (editor?: Editor | null): HTMLElement | undefined => editor?._getContext?.().resources?.domElement ?? undefined

function findCanvas(node: VNode | undefined, element: HTMLElement): Component | undefined {
  if (!node) return undefined
  const { component, suspense, children } = node
  const canvas = component?.provides[canvasKey]
  if (canvas && elementOf(canvas.getEditor()) === element) return component
  for (const child of [
    component?.subTree,
    suspense?.activeBranch,
    suspense?.pendingBranch,
    ...(Array.isArray(children) ? (children as VNode[]) : []),
  ]) {
    const found = findCanvas(child, element)
    if (found) return found
  }
  return undefined
}

/** Yields the nodes in which the editor's Vue app may be mounted. A dialog may have moved the editor out of its app. */
function* containersOf(element: HTMLElement): Generator<object> {
  for (let node: Node | undefined = element; node; node = node.parentNode ?? (node as ShadowRoot).host) yield node
  yield* Array.from(element.ownerDocument?.querySelectorAll('*') ?? [])
}

export function canvasPartsOf(editor: object): CanvasParts {
  const element = elementOf(editor)
  if (!element) return {}
  for (const container of containersOf(element)) {
    const component = findCanvas((container as { _vnode?: VNode })._vnode, element)
    if (!component) continue
    const manager = component.provides[canvasKey]?.getAssetManager?.()
    return { manager: manager?.provider && manager, render: component.exposed?.render }
  }
  return {}
}
