// Package fasttool holds a replacement for the class FastTool of the pinned TLC. The replacement
// starts faster, and avoids two bugs that lose an EXCEPT. So every Java process that evaluates TLA+
// with the pinned jar must find this class first.
//
// The tests of package tlc compile FastTool.java.
package fasttool

import _ "embed"

// Path is the place of Class in a jar or in a directory of the class path.
const Path = "tlc2/tool/impl/FastTool.class"

// Class is the compiled class.
//
//go:embed FastTool.class
var Class []byte
