/** An interval `[start, end)` and its value. */
interface Node<T> {
  start: string
  end: string
  value: T
  endMax: string
  height: number
  left: Node<T> | undefined
  right: Node<T> | undefined
}

function heightOf(node: Node<unknown> | undefined): number {
  return node === undefined ? 0 : node.height
}

/** Recomputes a node's height and `endMax` from its children. */
function update(node: Node<unknown>): void {
  const { left, right } = node
  node.height = 1 + Math.max(heightOf(left), heightOf(right))
  let { end: endMax } = node
  if (left !== undefined && left.endMax > endMax) endMax = left.endMax
  if (right !== undefined && right.endMax > endMax) endMax = right.endMax
  node.endMax = endMax
}

function rotateRight<T>(node: Node<T>): Node<T> {
  const top = node.left!
  node.left = top.right
  top.right = node
  update(node)
  update(top)
  return top
}

function rotateLeft<T>(node: Node<T>): Node<T> {
  const top = node.right!
  node.right = top.left
  top.left = node
  update(node)
  update(top)
  return top
}

/** Restores the AVL invariant at `node`. @returns the new root of the subtree */
function balance<T>(node: Node<T>): Node<T> {
  update(node)
  const tilt = heightOf(node.left) - heightOf(node.right)
  if (tilt > 1) {
    const left = node.left!
    if (heightOf(left.left) < heightOf(left.right)) node.left = rotateLeft(left)
    return rotateRight(node)
  }
  if (tilt < -1) {
    const right = node.right!
    if (heightOf(right.right) < heightOf(right.left)) node.right = rotateRight(right)
    return rotateLeft(node)
  }
  return node
}

function compare(start: string, end: string, node: Node<unknown>): number {
  if (start !== node.start) return start < node.start ? -1 : 1
  if (end === node.end) return 0
  return end < node.end ? -1 : 1
}

/**
 * An interval tree: an AVL tree ordered by start, in which each node records the greatest end in its subtree. It
 * finds each interval that contains a point in O(log n).
 */
export class IntervalIndex<T> {
  #root: Node<T> | undefined
  #size = 0

  get size(): number {
    return this.#size
  }

  get height(): number {
    return heightOf(this.#root)
  }

  get(start: string, end: string): T | undefined {
    let node = this.#root
    while (node !== undefined) {
      const order = compare(start, end, node)
      if (order === 0) return node.value
      node = order < 0 ? node.left : node.right
    }
    return undefined
  }

  /** The interval must not be present. */
  add(start: string, end: string, value: T): void {
    this.#root = this.#insert(this.#root, start, end, value)
    this.#size++
  }

  #insert(node: Node<T> | undefined, start: string, end: string, value: T): Node<T> {
    if (node === undefined)
      return { start, end, value, endMax: end, height: 1, left: undefined, right: undefined }
    if (compare(start, end, node) < 0) node.left = this.#insert(node.left, start, end, value)
    else node.right = this.#insert(node.right, start, end, value)
    return balance(node)
  }

  /** The interval must be present. */
  delete(start: string, end: string): void {
    this.#root = this.#remove(this.#root!, start, end)
    this.#size--
  }

  #remove(node: Node<T>, start: string, end: string): Node<T> | undefined {
    const order = compare(start, end, node)
    if (order < 0) node.left = this.#remove(node.left!, start, end)
    else if (order > 0) node.right = this.#remove(node.right!, start, end)
    else {
      if (node.left === undefined) return node.right
      if (node.right === undefined) return node.left
      let next = node.right
      while (next.left !== undefined) next = next.left
      node.start = next.start
      node.end = next.end
      node.value = next.value
      node.right = this.#remove(node.right, next.start, next.end)
    }
    return balance(node)
  }

  /** Appends to `found` the values of all intervals that contain `point`, in interval order. */
  stab(point: string, found: T[]): void {
    stab(this.#root, point, found)
  }

  *values(): Generator<T> {
    yield* values(this.#root)
  }
}

function stab<T>(node: Node<T> | undefined, point: string, found: T[]): void {
  while (node !== undefined && node.endMax > point) {
    stab(node.left, point, found)
    if (node.start > point) return
    if (node.end > point) found.push(node.value)
    node = node.right
  }
}

function* values<T>(node: Node<T> | undefined): Generator<T> {
  if (node === undefined) return
  yield* values(node.left)
  yield node.value
  yield* values(node.right)
}
