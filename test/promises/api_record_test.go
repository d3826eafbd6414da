package promises

import (
	"archive/tar"
	"bytes"
	"errors"
	"go/token"
	"go/types"
	"os"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

// writeAPI records the API of the module in the folder source in a file.
func writeAPI(t *testing.T, source, file string) {
	t.Helper()
	loaded, err := load(source)
	if err != nil {
		t.Fatal(err)
	}
	hollowOut(loaded)
	var packed bytes.Buffer
	packer, err := zstd.NewWriter(&packed, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	if err != nil {
		t.Fatal(err)
	}
	files := tar.NewWriter(packer)
	for _, p := range public(loaded) {
		var data bytes.Buffer
		// Without the real FileSet there are no positions, and so no paths of this machine.
		if err := gcexportdata.Write(&data, token.NewFileSet(), p.Types); err != nil {
			t.Fatal(err)
		}
		if err := files.WriteHeader(&tar.Header{Name: p.PkgPath, Mode: 0o644, Size: int64(data.Len())}); err != nil {
			t.Fatal(err)
		}
		if _, err := data.WriteTo(files); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(files.Close(), packer.Close()); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, packed.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}

// hollowOut empties the structs and interfaces of other modules, which would be nine tenths of the file. apidiff looks
// only at their names and at whether they are comparable, unless one of our types embeds them.
func hollowOut(ours []*packages.Package) {
	embedded, imported := map[*types.TypeName]bool{}, map[*types.Package]bool{}
	for _, p := range ours {
		addImports(imported, p.Types)
		for _, name := range typeNames(p.Types) {
			addEmbedded(embedded, name.Type())
		}
	}
	for p := range imported {
		for _, name := range typeNames(p) {
			named, ok := name.Type().(*types.Named)
			if !ok || embedded[name] || strings.HasPrefix(p.Path(), module) {
				continue
			}
			switch shape := named.Underlying().(type) {
			case *types.Interface:
				if shape.IsMethodSet() {
					named.SetUnderlying(types.NewInterfaceType(nil, nil))
				}
			case *types.Struct:
				var fields []*types.Var
				if !types.Comparable(shape) {
					fields = append(fields, types.NewField(token.NoPos, p, "_", types.NewSlice(types.Typ[types.Int]), false))
				}
				named.SetUnderlying(types.NewStruct(fields, nil))
			}
		}
	}
}

func addImports(seen map[*types.Package]bool, p *types.Package) {
	for _, next := range p.Imports() {
		if !seen[next] {
			seen[next] = true
			addImports(seen, next)
		}
	}
}

// addEmbedded adds a type, and all that it gets fields or methods from.
func addEmbedded(seen map[*types.TypeName]bool, of types.Type) {
	if named, ok := target(of).(*types.Named); ok {
		if seen[named.Obj()] {
			return
		}
		seen[named.Obj()] = true
	}
	switch shape := target(of).Underlying().(type) {
	case *types.Interface:
		for inner := range shape.EmbeddedTypes() {
			addEmbedded(seen, inner)
		}
	case *types.Struct:
		for field := range shape.Fields() {
			if field.Embedded() {
				addEmbedded(seen, field.Type())
			}
		}
	}
}

func typeNames(p *types.Package) (names []*types.TypeName) {
	for _, name := range p.Scope().Names() {
		if typeName, ok := p.Scope().Lookup(name).(*types.TypeName); ok {
			names = append(names, typeName)
		}
	}
	return names
}
