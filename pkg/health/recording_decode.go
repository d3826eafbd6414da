package health

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/logs"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

// A file may come from anyone, and two bytes of JSON can stand for a large struct.
const (
	mostMemory = 1 << 30 // bytes, as decoder.take counts them
	deepest    = 40
)

// decoder reads what an encoder has written.
type decoder struct {
	in      *json.Decoder
	room    int    // what is left of mostMemory
	version int    // of the file
	skipped string // the first unknown field
}

// take accounts for memory before it is allocated. A slice that grows, or a parser, needs a multiple of the size.
func (d *decoder) take(size int) error {
	d.room -= 8*size + 256
	if d.room < 0 {
		return ErrLargeRecording
	}
	return nil
}

func (d *decoder) value(into reflect.Value, depth int) error {
	t := into.Type()
	if err := d.take(int(t.Size())); err != nil || depth > deepest {
		return ErrLargeRecording
	}
	if f, ok := forms[t]; ok {
		plain := reflect.New(f.plain).Elem()
		if err := d.value(plain, depth+1); err != nil || plain.IsZero() {
			return err
		}
		return f.fromPlain(plain, into)
	}
	if isLeaf(t) && t != reflect.TypeFor[metricLines]() || t.Kind() == reflect.Pointer && isLeaf(t.Elem()) {
		before := d.in.InputOffset()
		err := d.in.Decode(into.Addr().Interface())
		return cmp.Or(err, d.take(int(d.in.InputOffset()-before)))
	}
	opening, err := d.in.Token()
	if err != nil || opening == nil {
		return err
	}
	if t.Kind() == reflect.Pointer {
		if err := d.take(int(t.Elem().Size())); err != nil {
			return err
		}
		into.Set(reflect.New(t.Elem()))
		into = into.Elem()
	}
	switch {
	case opening == json.Delim('[') && into.Kind() == reflect.Slice:
		err = d.list(into, depth+1)
	case opening == json.Delim('{') && into.Kind() == reflect.Map:
		err = d.table(into, depth+1)
	case opening == json.Delim('{') && into.Kind() == reflect.Struct:
		err = d.object(into, depth+1)
	default:
		err = errors.New("its value has the wrong type")
	}
	if err == nil {
		_, err = d.in.Token()
	}
	return err
}

func (d *decoder) list(into reflect.Value, depth int) error {
	into.Set(reflect.MakeSlice(into.Type(), 0, 0))
	for i := 0; d.in.More(); i++ {
		into.Set(reflect.Append(into, reflect.Zero(into.Type().Elem())))
		if err := d.value(into.Index(i), depth); err != nil {
			return err
		}
	}
	switch into.Interface().(type) {
	case []etcd.MemberView, []etcd.Member, []Member, []Visit:
		if into.Len() > mostMembers {
			return fmt.Errorf("it has more than %d members", mostMembers)
		}
	case []logs.Digest, []logs.Event, []nodecheck.Written:
		if into.Len() > mostMembers {
			return ErrLargeRecording
		}
	}
	return nil
}

func (d *decoder) table(into reflect.Value, depth int) error {
	into.Set(reflect.MakeMap(into.Type()))
	for d.in.More() {
		key, value := reflect.New(into.Type().Key()), reflect.New(into.Type().Elem()).Elem()
		name, err := d.in.Token()
		if err != nil {
			return err
		}
		quoted, err := json.Marshal(name)
		if err := cmp.Or(err, json.Unmarshal(quoted, key.Interface()), d.value(value, depth)); err != nil {
			return err
		}
		into.SetMapIndex(key.Elem(), value)
	}
	switch into.Interface().(type) {
	case map[string]Fact[APIRead], map[string][]logs.Digest:
		if into.Len() > mostMembers {
			return ErrLargeRecording
		}
	}
	return nil
}

func (d *decoder) object(into reflect.Value, depth int) error {
	for d.in.More() {
		token, err := d.in.Token()
		if err != nil {
			return err
		}
		name := fmt.Sprintf("%.80s", token)
		if field, ok := into.Type().FieldByName(name); ok && isRecorded(field) && len(field.Index) == 1 {
			err = d.value(into.Field(field.Index[0]), depth)
		} else if read := d.formerField(into, name); read != nil {
			err = read()
		} else {
			d.skipped, err = cmp.Or(d.skipped, name), d.in.Decode(new(json.RawMessage))
		}
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}
