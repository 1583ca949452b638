;; Computes the integer sums from which `src/vector/Kernel.ts` derives cosines. After a change, run `build.ts`.
(module
  (memory (export "memory") 3)

  ;; The query is at address 0, as `$dimensions` int16 values. From `$row` on, `$count` rows of int8 values follow
  ;; each other. For each row, this writes two int32 values from `$out` on: row · query, and row · row.
  (func (export "products") (param $row i32) (param $count i32) (param $dimensions i32) (param $out i32)
    (local $query i32) (local $end i32) (local $lastLanes i32)
    (local $low v128) (local $high v128) (local $dots v128) (local $squares v128)
    (local $value i32) (local $dot i32) (local $square i32)

    (block $done (loop $rows
      (br_if $done (i32.eqz (local.get $count)))
      (local.set $end (i32.add (local.get $row) (local.get $dimensions)))
      (local.set $lastLanes (i32.sub (local.get $end) (i32.const 16)))
      (local.set $query (i32.const 0))
      (local.set $dots (v128.const i32x4 0 0 0 0))
      (local.set $squares (v128.const i32x4 0 0 0 0))

      ;; Sixteen values at a time.
      (block $lanesDone (loop $lanes
        (br_if $lanesDone (i32.gt_s (local.get $row) (local.get $lastLanes)))
        (local.set $low (v128.load8x8_s (local.get $row)))
        (local.set $high (v128.load8x8_s offset=8 (local.get $row)))
        (local.set $dots (i32x4.add (local.get $dots) (i32x4.add
          (i32x4.dot_i16x8_s (local.get $low) (v128.load (local.get $query)))
          (i32x4.dot_i16x8_s (local.get $high) (v128.load offset=16 (local.get $query))))))
        (local.set $squares (i32x4.add (local.get $squares) (i32x4.add
          (i32x4.dot_i16x8_s (local.get $low) (local.get $low))
          (i32x4.dot_i16x8_s (local.get $high) (local.get $high)))))
        (local.set $query (i32.add (local.get $query) (i32.const 32)))
        (local.set $row (i32.add (local.get $row) (i32.const 16)))
        (br $lanes)))

      (local.set $dot (i32.add
        (i32.add (i32x4.extract_lane 0 (local.get $dots)) (i32x4.extract_lane 1 (local.get $dots)))
        (i32.add (i32x4.extract_lane 2 (local.get $dots)) (i32x4.extract_lane 3 (local.get $dots)))))
      (local.set $square (i32.add
        (i32.add (i32x4.extract_lane 0 (local.get $squares)) (i32x4.extract_lane 1 (local.get $squares)))
        (i32.add (i32x4.extract_lane 2 (local.get $squares)) (i32x4.extract_lane 3 (local.get $squares)))))

      ;; The remaining values, one at a time.
      (block $restDone (loop $rest
        (br_if $restDone (i32.eq (local.get $row) (local.get $end)))
        (local.set $value (i32.load8_s (local.get $row)))
        (local.set $dot (i32.add (local.get $dot) (i32.mul (local.get $value) (i32.load16_s (local.get $query)))))
        (local.set $square (i32.add (local.get $square) (i32.mul (local.get $value) (local.get $value))))
        (local.set $query (i32.add (local.get $query) (i32.const 2)))
        (local.set $row (i32.add (local.get $row) (i32.const 1)))
        (br $rest)))

      (i32.store (local.get $out) (local.get $dot))
      (i32.store offset=4 (local.get $out) (local.get $square))
      (local.set $out (i32.add (local.get $out) (i32.const 8)))
      (local.set $count (i32.sub (local.get $count) (i32.const 1)))
      (br $rows)))))
