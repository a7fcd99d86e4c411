/*! Generated from the directory `viewer` by `npm run build`. Do not edit.

Includes preact 11.3.0

The MIT License (MIT)

Copyright (c) 2015-present Jason Miller

Permission is hereby granted, free of charge, to any person obtaining a copy
of this software and associated documentation files (the "Software"), to deal
in the Software without restriction, including without limitation the rights
to use, copy, modify, merge, publish, distribute, sublicense, and/or sell
copies of the Software, and to permit persons to whom the Software is
furnished to do so, subject to the following conditions:

The above copyright notice and this permission notice shall be included in all
copies or substantial portions of the Software.

THE SOFTWARE IS PROVIDED "AS IS", WITHOUT WARRANTY OF ANY KIND, EXPRESS OR
IMPLIED, INCLUDING BUT NOT LIMITED TO THE WARRANTIES OF MERCHANTABILITY,
FITNESS FOR A PARTICULAR PURPOSE AND NONINFRINGEMENT. IN NO EVENT SHALL THE
AUTHORS OR COPYRIGHT HOLDERS BE LIABLE FOR ANY CLAIM, DAMAGES OR OTHER
LIABILITY, WHETHER IN AN ACTION OF CONTRACT, TORT OR OTHERWISE, ARISING FROM,
OUT OF OR IN CONNECTION WITH THE SOFTWARE OR THE USE OR OTHER DEALINGS IN THE
SOFTWARE.
*/
"use strict";(()=>{var M,xt,Un,K,ze,Se,kt,be,Mt,Ke,Xe,Gn,ce=Symbol.for("pv"),xe={},ke=[],qn=/^m(i|n|o|s|text|space)$/,Et=Array.isArray,$t=ke.slice,Q=Object.assign;function Z(t){t&&
t.parentNode&&t.remove()}function ye(t,e,n,o,r){var s={type:t,props:e,key:n,ref:o,__k:null,__:null,__b:0,__e:null,__c:null,constructor:ce,__v:r||++xt,__i:-1,__u:0};return!r&&M.vnode&&M.
vnode(s),s}function T(t){return t.children}function ve(t,e){this.props=t,this.context=e,this.__g=0}function ee(t,e){if(e!=null){for(var n;e<t.__k.length;e++)if((n=t.__k[e])&&
n.__e)return n.__e;if(typeof t.type!="function"||t.props.__P)return null}return t.__&&ee(t.__,t.__i+1)}function wt(t){(8&t.__g||(t.__g|=8,K.push(t),Se++))&&ze==
M.debounceRendering||((ze=M.debounceRendering)||queueMicrotask)(At)}function At(){try{for(var t,e,n,o,r,s,i,c=1;K.length;)if(M.__k&&M.__k(),K.length>c&&K.sort(kt),
t=K.shift(),c=K.length,t&&8&t.__g&&(r=t.__P)&&(o=(e=t.__v).__e,s=[],i=[],(n=Q({constructor:ce},e)).__v=e.__v+1,M.vnode&&M.vnode(n),Je(r,n,e,t.__n,r.namespaceURI,
32&e.__u?[o]:null,s,o||ee(e),32&e.__u,i),n.__v=e.__v,n.__.__k[n.__i]=n,Ct(s,n,i),e.__=e.__e=null,n.__e!=o))for(;(n=n.__)&&n.__c&&!n.props.__P;)n.__e=null,n.__k.
some(function(l){return l&&(n.__e=l.__e)})}finally{(Se=K.length)&&(ze||queueMicrotask)(At)}}function Rt(t,e,n,o,r,s,i,c,l,u,p){var m,d,f,h,_,g,y,v=o.__k||ke;for(Et(
e)||(e=[e]),l=jn(n,e,v,l,g=e.length),m=0;m<g;m++)(f=n.__k[m])!=null&&(d=~f.__i&&v[f.__i]||xe,f.__i=m,y=Je(t,f,d,r,s,i,c,l,u,p),h=f.__e,(d.ref!=f.ref||8&d.__u)&&
(d.ref&&Ye(d.ref,null,f,d),f.ref&&p.push(f.ref,f.__c||h,f)),_=_||h,!(4&f.__u)||f.__v&&l&&l==d.__e&&typeof f.type=="function"?typeof f.type=="function"&&y!==void 0?
l=y:h&&(l=h.nextSibling):l=Tt(f,l,t,!d.__v),d.__&&(d.__=d.__e=null),f.__u&=-21);return n.__e=_,l}function jn(t,e,n,o,r){var s,i,c,l,u,p,m,d,f,h=n.length,_=h,g=0,
y=0,v=t.__k=Array(r);for(s=0;s<r;s++)(i=e[s])!=null&&typeof i!="boolean"&&typeof i!="function"?(typeof i!="object"||i.constructor===String?i=v[s]=ye(null,i):Et(
i)?i=v[s]=ye(T,{children:i}):i.constructor===ce&&i.__b?i=v[s]=ye(i.type,i.props,i.key,i.ref,i.__v):v[s]=i,l=s+g,i.__=t,i.__b=t.__b+1,c=null,~(u=i.__i=zn(i,n,l,_))&&
(_--,(c=n[u])&&(c.__u|=2)),c&&c.__v?(i.__u|=16,u==l-1?g--:u==l+1?g++:u!=l&&(u>l?g--:g++,y=1)):(~u||(r>h?g--:r<h&&g++),typeof i.type!="function"&&(i.__u|=4))):v[s]=
null;if(y){for(p=[],m=[],s=0;s<r;s++)if((i=v[s])&&16&i.__u){for(g=0,d=p.length;g<d;)p[f=g+d>>1]<i.__i?g=f+1:d=f;p[g]=i.__i,m[s]=g+1}for(g=p.length;s--;)m[s]&&(m[s]==
g?g--:v[s].__u|=4)}if(_)for(s=0;s<h;s++)!(c=n[s])||2&c.__u||(c.__e==o&&(o=ee(c)),Ze(c,c));return o}function Tt(t,e,n,o){var r,s,i,c,l;if(typeof t.type=="functio\
n"){if(t.props.__P)return e;if(r=t.__k)for(s=0;s<r.length;s++)(i=r[s])&&(i.__=t,e=Tt(i,e,n,!1));return e}for(e&&!e.parentNode&&(e=ee(t))&&!e.parentNode&&(e=null),
c=t.__e,l=e;l&&l.nodeType==8;)l=l.nextSibling;for(c!=l&&(!o&&n.moveBefore&&c.parentNode?n.moveBefore(c,e):n.insertBefore(c,e||null)),e=c;(e=e&&e.nextSibling)&&e.
nodeType==8&&!e.data.startsWith("$s"););return e}function zn(t,e,n,o){var r,s=t.key,i=t.type,c=e[n],l=c&&!(2&c.__u);if(c===null&&s==null||l&&s==c.key&&i==c.type)return n;if(o>(l?1:0)){for(r=n-1;r>=0;r--)if((c=
e[r])&&!(2&c.__u)&&s==c.key&&i==c.type)return r;for(r=n+1;r<e.length;r++)if((c=e[r])&&!(2&c.__u)&&s==c.key&&i==c.type)return r}return-1}function St(t,e,n){n==null&&
(n=""),e[0]=="-"?t.setProperty(e,n):t[e]=n}function ge(t,e,n,o,r){var s,i;if(e=="style")if(typeof n=="string")t.style.cssText=n;else{if(typeof o=="string"&&(t.style.
cssText=o=""),o)for(e in o)n&&e in n||St(t.style,e);if(n)for(e in n)o&&n[e]===o[e]||St(t.style,e,n[e])}else if(e[0]=="o"&&e[1]=="n")typeof n!="function"&&(n=null),
(t.__e||(t.__e={}))[e]=n,n&&typeof o=="function"||(i=Xe[e]||(Xe[e]=Xn(e)),(t.__a||(t.__a={}))[e]=Ke,s=e!=(e=e.replace(Mt,"$1")),(e=e.slice(2))[0]<"a"&&(e=e.toLowerCase()),
n?t.addEventListener(e,i,s):t.removeEventListener(e,i,s));else{if(r=="http://www.w3.org/2000/svg")e=e.replace(/xlink(H|:h)/,"h").replace(/sName$/,"s");else if(e!=
"width"&&e!="height"&&e!="href"&&e!="list"&&e!="form"&&e!="tabIndex"&&e!="download"&&e!="rowSpan"&&e!="colSpan"&&e!="role"&&e!="popover"&&e in t)try{return void(t[e]=
n??"")}catch{}if(typeof n=="function")return;n==null||n===!1&&e[4]!="-"?t.removeAttribute(e):t.setAttribute(e,e=="popover"&&n==1?"":n)}}function Xn(t){return function(e){
var n=this.__e;if(n){if(n=n[t],e[be]==null)e[be]=Ke++;else if(e[be]<this.__a[t])return;return n(M.event?M.event(e):e)}}}function Je(t,e,n,o,r,s,i,c,l,u){var p,m,
d,f,h,_,g,y,v,w,b,S,$,F,x,B,H,D,k=e.type;if(e.constructor!==ce)return null;128&n.__u&&(l=32&n.__u,p=n.__c.__z)&&(e.__u|=l,m=s=[],p.nodeType==8?c=we(p,s):s.push(
p),c=s[0]||c),(p=M.__b)&&p(e);e:if(typeof k=="function"){d=i.length;try{if(y=e.props,v=(p=k.prototype)&&p.render,w=(p=k.contextType)&&o[p.__c],b=p?w?w.props.value:
p.__:o,(f=n.__c)?(e.__c=f,2&f.__g&&(f.__g|=1)):(v?e.__c=f=new k(y,b):(e.__c=f=new ve(y,b),f.constructor=k,f.render=Jn),w&&w.sub(f),f.state||(f.state={}),f.__n=o,
f.__g|=8,f.__h=[],f.__k=[]),v&&(f.__s||(f.__s=f.state),k.getDerivedStateFromProps&&(f.__s==f.state&&(f.__s=Q({},f.__s)),Q(f.__s,k.getDerivedStateFromProps(y,f.__s)))),
h=f.props,_=f.state,f.__v=e,n.__c){if(y!==h&&v&&!k.getDerivedStateFromProps&&f.componentWillReceiveProps&&f.componentWillReceiveProps(y,b),e.__v==n.__v&&!(8&f.__g)||
!(4&f.__g)&&f.shouldComponentUpdate&&f.shouldComponentUpdate(y,f.__s,b)===!1){e.__v!=n.__v&&(f.props=y,f.state=f.__s,f.__g&=-9),e.__e=n.__e,e.__k=n.__k,e.__k.some(
function(A){A&&(A.__=e)}),ke.push.apply(f.__h,f.__k),f.__k=[],f.__h.length&&i.push(f),c=ee(n);break e}f.componentWillUpdate&&f.componentWillUpdate(y,f.__s,b),v&&
f.componentDidUpdate&&f.__h.push(function(){f.componentDidUpdate(h,_,g)})}else v&&!k.getDerivedStateFromProps&&f.componentWillMount&&f.componentWillMount(),v&&f.
componentDidMount&&f.__h.push(f.componentDidMount);f.context=b,f.props=y,f.__P=t,f.__g&=-5,S=M.__r,$=v?1:25;do f.__g&=-9,S&&S(e),p=f.render(f.props,f.state=f.__s,
f.context);while(8&f.__g&&--$);v&&(ke.push.apply(f.__h,f.__k),f.__k=[]),f.state=f.__s,f.getChildContext&&(o=Q({},o,f.getChildContext())),v&&n.__c&&f.getSnapshotBeforeUpdate&&
(g=f.getSnapshotBeforeUpdate(h,_)),F=p&&p.type===T&&p.key==null?p.props.children:p,y.__P&&(p=c,r=(t=y.__P).namespaceURI,l=s=null,n.props&&n.props.__P!=t&&(n.__k.
some(function(A){A&&Ze(A,A)}),n.__k=null),c=n.__k&&ee(n,0)),c=Rt(t,F,e,n,o,r,s,i,c,l,u),y.__P&&(e.__e=null,c=p),e.__u&=-161,m&&m.some(Z),f.__h.length&&i.push(f),
1&f.__g&&(f.__g&=-4)}catch(A){if(i.length=d,e.__v=null,l||s)if(A&&A.then){if(e.__u|=128|l,s){for(~(H=s.indexOf(c||void 0))||(H=s.length);(D=s[H-1])&&D.nodeType==
8;)H--;for(;H<s.length;H++)if(D=s[H])if(s[H]=null,x){if(D==B)break}else{if(D.nodeType!=8)break;D.data.startsWith("$s")&&(B=we(x=D))}}if(!x){for(;c&&c.nodeType==
8&&c.nextSibling;)c=c.nextSibling;x=c}(p=we(x=e.__c.__z||(e.__c.__z=x)))?(e.__e=x,c=p):e.__e=c,c=c&&c.nextSibling}else s&&s.some(Z);else e.__e=n.__e;e.__k||(e.__k=
n.__k||[]),e.__k.some(function(se){se&&(se.__=e)}),A&&A.then||Lt(e),(p=n.__c)&&p.__v!=e&&((e.__c=p).__v=e),M.__e(A,e,n)}}else c=e.__e=Kn(n.__e,e,n,o,r,s,i,l,u,t);
return(p=M.diffed)&&p(e),c}function we(t,e){if(t&&t.nodeType==8&&t.data.startsWith("$s"))for(var n=1;t=t.nextSibling;){if(t.nodeType==8){if(t.data.startsWith("$\
s"))n++;else if(t.data.startsWith("/$s")&&!--n)return t}e&&e.push(t)}}function Lt(t){t&&(t.__c&&(t.__c.__g|=4),t.__k&&t.__k.some(Lt))}function Ct(t,e,n){for(var o=0;o<
n.length;)Ye(n[o++],n[o++],n[o++]);M.__c&&M.__c(e,t),t.some(function(r){try{t=r.__h,r.__h=[],t.some(function(s){s.call(r)})}catch(s){M.__e(s,r.__v)}})}function Kn(t,e,n,o,r,s,i,c,l,u){
var p,m,d,f,h,_,g,y,v=n.props||xe,w=e.props,b=e.type;if(b=="svg"?r="http://www.w3.org/2000/svg":b=="math"?r="http://www.w3.org/1998/Math/MathML":r||(r="http://w\
ww.w3.org/1999/xhtml"),s){for(p=0;p<s.length;p++)if((h=s[p])&&(b?h.localName==b:h.nodeType==3)){t=h,s[p]=null;break}}if(!t){if(y=u.ownerDocument||document,!b)return y.
createTextNode(w);t=y.createElementNS(r,b,w.is?w:u),c&&(M.__m&&M.__m(e,s),c=!1),s=null}if(b){if(u=b=="template"&&t.content||t,s=b=="textarea"&&w.defaultValue!=null?
null:s&&$t.call(u.childNodes),!c&&s)for(v={},p=0;p<t.attributes.length;p++)v[(h=t.attributes[p]).name]=h.value;for(p in v)h=v[p],p=="dangerouslySetInnerHTML"?d=
h:p=="children"||p in w||p=="value"&&"defaultValue"in w||p=="checked"&&"defaultChecked"in w||ge(t,p,null,h,r);for(p in w)h=w[p],p=="children"?f=h:p=="dangerousl\
ySetInnerHTML"?m=h:p=="value"?_=h:p=="checked"?g=h:c&&typeof h!="function"||v[p]===h||ge(t,p,h,v[p],r);m?(c||d&&(m.__html==d.__html||m.__html==t.innerHTML)||(t.
innerHTML=m.__html),e.__k=[]):(d&&(t.textContent=""),(b=="foreignObject"||r=="http://www.w3.org/1998/Math/MathML"&&qn.test(b))&&(r="http://www.w3.org/1999/xhtml"),
Rt(u,f,e,n,o,r,s,i,s?s[0]:n.__k&&ee(n,0),c,l),s&&s.some(Z)),c&&b!="textarea"||(p="value",b=="progress"&&_==null?t.removeAttribute(p):_==null||_===t[p]&&(b!="pro\
gress"||_)||ge(t,p,_,v[p],r),p="checked",g!=null&&g!=t[p]&&ge(t,p,g,v[p],r))}else v===w||c&&t.data==w||(t.data=w);return t}function Ye(t,e,n,o){try{typeof t=="f\
unction"?e?e.__x=t(e)||1:o&&(o=o.__c||o.__e)&&(e=o.__x)&&(o.__x=null,typeof e=="function"?e():t(null)):t.current=e}catch(r){M.__e(r,n)}}function Ze(t,e,n){var o,
r,s,i;if(M.unmount&&M.unmount(t),!(o=t.ref)||o.current&&o.current!=t.__e||Ye(o,null,e,t),o=t.__c){if(o.componentWillUnmount)try{o.componentWillUnmount()}catch(c){
M.__e(c,e)}o.__P=o.__n=null}if(o=t.__k)for(i=0;i<o.length;i++)o[i]&&Ze(o[i],e,typeof t.type!="function"||n&&!t.props.__P);n||((o=t.__c)&&(o=o.__z)&&(r=we(o,s=[]))&&
(o==t.__e&&s.some(Z),Z(r),Z(o)),Z(t.__e)),t.__e=t.__c=t.__=null}function Jn(t,e,n){return this.constructor(t,n)}function le(t,e){var n,o,r,s;M.__&&M.__(t,e),e.nodeType==
9&&(e=e.documentElement),o=(n=t&&32&t.__u)?null:e.__k,e.__k=ye(T,{children:[t]}),r=[],s=[],Je(e,e.__k,o||xe,xe,e.namespaceURI,o?null:e.firstChild?$t.call(e.childNodes):
null,r,o?o.__e:e.firstChild,n,s),Ct(r,e.__k,s),e.__k.props.children=null}M={__e:function(t,e,n,o){for(var r,s,i;e=e.__;)if((r=e.__c)&&(e=r.__v)&&!(1&r.__g)){r.__g|=4;try{if((i=(s=r.constructor)&&s.getDerivedStateFromError)&&r.setState(
s.getDerivedStateFromError(t)),r.componentDidCatch&&(r.componentDidCatch(t,o||{}),i=1),i&&8&r.__g)return void(r.__g|=2)}catch(c){t=c}}throw Se=0,t}},xt=0,Un=function(t){
return t!=null&&t.constructor===ce},ve.prototype.setState=function(t,e){var n=this.__s;n&&n!=this.state||(n=this.__s=Q({},this.state)),typeof t=="function"&&(t=
t(Q({},n),this.props)),t&&(Q(n,t),this.__v&&(e&&this.__k.push(e),wt(this)))},ve.prototype.forceUpdate=function(t){this.__v&&(this.__g|=4,t&&this.__h.push(t),wt(
this))},ve.prototype.render=T,K=[],Se=0,kt=function(t,e){return t.__v.__b-e.__v.__b},be=Symbol(),Mt=/(PointerCapture)$|Capture$/i,Ke=0,Xe={},Gn=0;var Wt,O,Pt,Qe=Object.is,Me=0,Vt=[],Ee=[],P=M,Nt=P.__r,Ft=P.diffed,Ht=P.__c,Ot=P.unmount;function pe(t){var e=Wt++;P.__h&&P.__h(O,e,Me||t),Me=0;var n=O.__H||(O.
__H={__:[],__h:[]});return n.__[e]||(n.__[e]={})}function E(t){return Me=1,Yn(Gt,t)}function Yn(t,e,n){var o,r=pe(2);return r.t=t,r.__c||(r.__=[n?n(e):Gt(void 0,
e),function(s){var i=(r.__N||r.__)[0],c=r.t(i,s);Qe(i,c)||(r.__N=[c,r.__[1]],r.__c.setState({}))}],r.__c=O,O.__f||(O.__f=!0,O.shouldComponentUpdate=(o=O.shouldComponentUpdate,
function(s,i,c){var l=this.__H;if(!l)return!0;var u=!1,p=this.props!=s;if(l.__.some(function(d){d.__N&&(u=!0,Qe(d.__[0],d.__N[0])||(p=!0))}),o){var m=o.call(this,
s,i,c);return u?m||p:m}return!u||p}))),r.__}function G(t,e){var n=pe(3);!P.__s&&tt(n.__H,e)&&(n.__P=!0,n.__=t,n.u=e,O.__H.__h.push(n))}function j(t,e){var n=pe(
4);!P.__s&&tt(n.__H,e)&&(n.__P=!1,n.__=t,n.u=e,O.__h.push(n))}function W(t){return Me=5,C(function(){return{current:t}},[])}function C(t,e){var n=pe(7);return tt(n.__H,e)&&(n.__=t(),n.__H=e),n.__}function Bt(t){var e=pe(10),n=E();return e.__=t,O.componentDidCatch||(O.componentDidCatch=function(o,r){e.__&&e.__(o,r),n[1](o)}),[n[0],function(){return n[1]()}]}function Ut(t){for(var e,n=[],o=function(){try{ue(e)}catch(r){t?P.__e(r,{__:(e=e.__P)&&e.__v}):(e.__c=function(){throw r},n.push(e))}};e=Ee.shift();)o();Ee=n}function Zn(){
var t;do for(Ut(1);t=Vt.shift();){var e=t.__H;if(t.__P&&e)try{e.__h.some(ue),e.__h.some(et),e.__h=[]}catch(n){e.__h=[],P.__e(n,t.__v)}}while(Ee.length)}P.__k=Ut,
P.__r=function(t){Nt&&Nt(t);var e=t.__c,n=e.__H;n&&(O==e?e.__h=[]:(n.__h.some(ue),n.__h.some(et)),n.__h=[],n.__.some(function(o){o.__N&&(o.__=o.__N),o.u=o.__N=void 0})),
O=e,Wt=0},P.diffed=function(t){Ft&&Ft(t);var e=t.__c;e&&e.__H&&(e.__H.__h.length&&Dt(Vt.push(e)),e.__H.__.some(function(n){n.u&&(n.__H=n.u)})),O=null},P.__c=function(t,e){
e.some(function(n){try{n.__h.some(ue),n.__h=n.__h.filter(function(o){return!o.__||et(o)})}catch(o){n.__h=[function(){throw o}]}}),Ht&&Ht(t,e)},P.unmount=function(t){
Ot&&Ot(t);var e,n,o=t.__c;o&&o.__H&&(o.__H.__.some(function(r){try{if(r.__P&&r.__c){if(n===void 0){for(n=t.__;n&&(!n.__c||!n.__c.__P);)n=n.__;n=n&&n.__c}r.__P=n,
Dt(Ee.push(r))}else ue(r)}catch(s){e=s}}),o.__H=void 0,e&&P.__e(e,o.__v))};var It=typeof requestAnimationFrame=="function";function Qn(t){var e=function(){clearTimeout(
n),It&&cancelAnimationFrame(o),setTimeout(t)},n=setTimeout(e,35),o=It&&requestAnimationFrame(e)}function Dt(t){t!=1&&Pt==P.requestAnimationFrame||((Pt=P.requestAnimationFrame)||
Qn)(Zn)}function ue(t){var e=t.__c;typeof e=="function"&&(t.__c=void 0,e())}function et(t){t.__c=t.__()}function tt(t,e){return!t||t.length!=e.length||e.some(function(n,o){
return!Qe(n,t[o])})}function Gt(t,e){return typeof e=="function"?e(t):e}function J(t){if(typeof t=="object")return Array.isArray(t)?t:"set"in t?t.set:"map"in t?t.map:void 0}function z(t){return typeof t=="object"&&"map"in t&&!Array.
isArray(t)}function ne(t){return typeof t=="object"&&"set"in t}function $e(t,e){return z(t)?t.map[e]?.[1]:J(t)?.[e]}function te(t){return Array.isArray(t)?t.map(
te):z(t)?{map:t.map.map(([e,n])=>[e,te(n)])}:ne(t)?{set:t.set.map(te)}:t}function qt(t){return typeof t=="string"&&/^\w*[A-Za-z]\w*$/.test(t)}function fe(t){return qt(
t)?`.${t}`:`[${I(t,60)}]`}function Ae(t,e){return z(t)?fe(t.map[e]?.[0]??e):ne(t)?"{\u2026}":`[${e+1}]`}function N(t,e){return t.length<=e?t:`${t.slice(0,Math.max(
0,e-1)).replace(/[\ud800-\udbff]$/,"")}\u2026`}function R(t){let e=n=>`\\u${n.charCodeAt(0).toString(16).padStart(4,"0")}`;return t.replace(/(?![\n\t])[\p{Cc}\p{Cs}\p{Bidi_Control}\u2028\u2029\ufffe\uffff]/gu,
e)}function I(t,e=1/0){let n="",o=(i,c,l,u,p)=>{n+=i;for(let[m,d]of c.entries()){if(n.length>e)return;m>0&&(n+=l),p(d)}n+=u},r=i=>{typeof i=="boolean"?n+=i?"TRU\
E":"FALSE":typeof i=="number"?n+=String(i):typeof i=="string"?n+=R(JSON.stringify(N(i,e))):Array.isArray(i)?o("<<",i,", ",">>",r):"set"in i?o("{",i.set,", ","}",
r):"map"in i?s(i.map):n+=R(N("model"in i?i.model:i.text,e))},s=i=>{i.length===0?n+="<<>>":i.slice(0,e).every(([c])=>qt(c))?o("[",i,", ","]",([c,l])=>{n+=`${c} |\
-> `,r(l)}):o("(",i," @@ ",")",([c,l])=>{r(c),n+=" :> ",r(l)})};return r(t),N(n,e)}var Te=class{constructor(e,n){this.steps=n;this.state=e.map(({initial:o})=>o===void 0?void 0:te(o))}steps;state;log=[];starts=[];seek(e){for(this.starts.length>
e+1&&(this.undo(this.starts[e+1]??0),this.starts.length=e+1);this.starts.length<=e;){let n=this.steps[this.starts.length]?.changes??[];this.starts.push(this.log.
length);for(let o of n)this.apply(o)}}edits(e){return this.seek(e-1),this.starts.push(this.log.length),this.applyAll(this.steps[e]?.changes??[])}preview(e,n,o){
this.seek(e);let r=this.log.length,s=o(this.applyAll(n));return this.undo(r),s}marks(){let e=()=>({children:new Map,removed:[]}),n=e(),o=this.starts.at(-1)??0;for(let[
r,s]of(this.steps[this.starts.length-1]?.changes??[]).entries()){let i=n;for(let f of[s[0],...s[1]]){let h=i.children.get(f)??e();i.children.set(f,h),i=h}let c=this.
log[o+r]?.removed??[];if(s.length===3){i.action||Object.assign(i,{action:"replace",before:c[0]});continue}let[,,l,u,p]=s,m=[...i.children].filter(([f])=>f<l||f>=
l+u),d=p.length-u;i.children=new Map(m.map(([f,h])=>[f<l?f:f+d,h]));for(let f of p.keys())i.children.set(l+f,{...e(),action:"insert"});for(let f of c)f!==void 0&&
i.removed.push(f)}return n}applyAll(e){return e.flatMap(n=>{let o=n[0],r=this.state[o],s="";for(let l of n[1])s+=Ae(r,l),r=$e(r,l);let i=this.apply(n);if(n.length===
3)return[{variable:o,path:s,action:"replace",before:r,after:n[2]}];let c=(l,u)=>z(r)?[s+fe(l[0]),l[1]]:[ne(r)?s:`${s}[${n[2]+u+1}]`,l];return[...i.map(c).map(([
l,u])=>({variable:o,path:l,action:"remove",before:u})),...n[4].map(c).map(([l,u])=>({variable:o,path:l,action:"insert",after:u}))]})}apply(e){let n=this.state,o=e[0];
for(let s of e[1]){let i=n[o];[n,o]=z(i)?[i.map[s]??[],1]:[J(i)??[],s]}let r=e.length===3?nt(n,o,1,[te(e[2])]):nt(J(n[o])??[],e[2],e[3],e[4].map(te));return this.
log.push(r),r.removed}undo(e){for(let{array:n,at:o,inserted:r,removed:s}of this.log.splice(e).reverse())nt(n,o,r,s)}},Re=1e4;function nt(t,e,n,o){let r=t.splice(
e,n,...o.slice(0,Re));for(let s=Re;s<o.length;s+=Re)t.splice(e+s,0,...o.slice(s,s+Re));return{array:t,at:e,inserted:o.length,removed:r}}var eo=/^\s*(?:mapping\s+macro|macro|procedure|archetype)\s+\w+|^\w+(?=(?:\([^()]*\))?\s*==)/,Le=class{constructor(e){this.document=e;this.files=(e.sources??[]).
map(({text:n})=>n.split(/\r?\n/))}document;files;comments=new Map;span(e){return e===void 0?void 0:this.document.spans?.[e]}name(e){return this.document.sources?.[e]?.
name.replace(/^.*[/\\]/,"")??""}lines(e){return this.files[e]??[]}body(e){return this.span(e.label===void 0?void 0:this.document.labels?.[e.label]?.span)}caption(e){
let n=this.body(e),o=e.branches?.find(({text:r,span:s})=>r.startsWith("either")&&X(n,this.span(s)))?.span;if(o!==void 0)return this.comments.has(o)||this.comments.
set(o,this.openingComment(o)),this.comments.get(o)}endOfSection([e,n,,o]){let r=c=>/^\s*\w+:[+-]?(\s|$)/.test(c),s=this.lines(e),i=r(s[n-1]??"")?s.slice(n,o).findIndex(
r):-1;return i<0?o:n+i}definition([e,n]){let o=this.lines(e);for(let r=n;r>0;r-=1){let s=eo.exec(o[r-1]??"")?.[0].trim();if(s)return{line:r,heading:s}}}openingComment(e){
let[n,o]=this.span(e)??[0,0],r=this.lines(n),s=l=>/^\s*\\\*+\s*(.*)$/.exec(r[l-1]??"")?.[1],i=/^\s*(\}\s*)?(either|or)?\s*\{?\s*$/.test(r[o-1]??"")?o+1:o;for(;s(
i-1)!==void 0;)i-=1;let c=[];for(let l=i;s(l)!==void 0;l+=1)c.push(s(l));return c.join(" ").split(/\.(?:\s|$)/)[0]||void 0}};function X(t,e){return!!t&&!!e&&t[0]===
e[0]&&t[1]<=e[1]&&e[3]<=t[3]}var ie=class{constructor(e){this.document=e;if(e.format!=="mpcal-run"||e.version!==1)throw new Error(`expected version 1 of the format mpcal-run, found version ${e.
version} of ${e.format}`);this.steps=e.steps??[],this.lanes=e.lanes??[],this.variables=e.variables??[],this.messages=e.messages??[],this.faults=e.faults??[],this.
outcome=e.outcome,this.sources=new Le(e),this.finalStep=Math.min(this.outcome.step??1/0,this.steps.length-1);for(let n of this.messages)jt(this.messagesByStep,[
n.sent,n.received,n.lost],n),n.channel&&this.channels.add(n.channel.split(/[[.]/,1)[0]??"");for(let n of this.faults)jt(this.faultsByStep,[n.start,n.end],n)}document;steps;lanes;variables;messages;faults;outcome;sources;finalStep;channels=new Set;messagesByStep=new Map;faultsByStep=new Map;get hasFailed(){
return!["ok","incomplete"].includes(this.outcome.kind)}get pendingText(){return this.isLogged?"not received in the log":"still in transit"}get isLogged(){return[
"trace","simulation"].includes(this.document.origin)}cursor(){return new Te(this.variables,this.steps)}step(e){return this.steps[e]??{}}laneName(e){return e===void 0?
void 0:this.lanes[e]?.name}stepName(e){let n=e.label===void 0?void 0:this.document.labels?.[e.label]?.name,[o,r]=[e.text?.split(`
`,1)[0],`${this.laneName(e.lane)??""} `],s=o?.startsWith(r)?o.slice(r.length):o;return n??s??(e.kind==="initial"?"Initial state":"Step")}messagesAt(e){return this.
messagesByStep.get(e)??[]}faultsAt(e){return this.faultsByStep.get(e)??[]}repeats(e){let{cycle:n}=this.outcome;return n!==void 0&&e>n}cycleText(){let{cycle:e}=this.
outcome,n=this.steps.length;return e===void 0?void 0:e+1>=n?`The run stays in the state of step ${n} forever.`:`${e+2===n?`Step ${n} repeats`:`Steps ${e+2} to ${n}\
 repeat`} forever: step ${n} returns to the state of step ${e+1}.`}};function jt(t,e,n){for(let o of e){if(o===void 0)continue;let r=t.get(o);r?r.at(-1)!==n&&r.
push(n):t.set(o,[n])}}var Ce="ui-monospace, Menlo, Consolas, 'DejaVu Sans Mono', monospace";function Pe({columns:t,run:e},n){let o=e.messages.length>0?210:130;return Math.floor(Math.max(84,Math.min(o,n/Math.max(1,t.length))))}var ae=class{constructor(e,n,o,r){
this.view=e;this.first=n;this.end=o;this.laneWidth=r;this.width=e.columns.length*r,this.height=(o-n)*46}view;first;end;laneWidth;width;height;get steps(){return this.
view.rows.slice(this.first,this.end)}x(e){let n=this.view.column(e);return n===void 0?void 0:(n+.5)*this.laneWidth}y(e){return(this.view.row(e)-this.first+.5)*46}overlaps(e,n){
return this.view.row(n)>=this.first-1&&this.view.row(e)<=this.end}clamp(e){return Math.max(-46,Math.min(this.height+46,e))}};var to=Symbol.for("pv"),no=0;function a(t,e,n,o,r,s){e||(e={});var i,c,l=e;if("ref"in l&&typeof t!="function")for(c in l={},e)c=="ref"?i=e[c]:l[c]=e[c];var u={type:t,props:l,key:n,ref:i,__k:null,
__:null,__b:0,__e:null,__c:null,constructor:to,__v:--no,__i:-1,__u:0};return(r||s)&&(u.__source=r,u.__self=s),M.vnode&&M.vnode(u),u}var oo=200;function zt({frame:t,palette:e}){let{faults:n,steps:o}=t.view.run,r=n.filter(({start:s,end:i=o.length})=>t.overlaps(s,i));return a(T,{children:r.slice(
-oo).map(s=>a(ro,{fault:s,frame:t,palette:e}))})}function ro({fault:t,frame:e,palette:n}){let{kind:o,text:r,start:s,end:i=e.view.run.steps.length}=t,l=(t.lanes?.
length?t.lanes:e.view.columns).flatMap(_=>e.x(_)??[]),u=e.clamp(e.y(s)-46*.3),p=e.clamp(e.y(i)+46*.3)-u,m=o==="crash"?n.danger:n.warning,d=o==="partition"?e.laneWidth/
2:14,f=o==="partition"?l.flatMap(_=>[_-d,_+d]):[],h=f.filter(_=>_>0&&_<e.width&&f.indexOf(_)===f.lastIndexOf(_));return a("g",{class:`fault ${["crash","partitio\
n"].includes(o)?o:"other"}`,fill:m,children:[a("title",{children:R(r)}),l.map(_=>a("rect",{x:_-d,y:u,width:2*d,height:p,rx:o==="partition"?0:5,"fill-opacity":.16})),
h.map(_=>a("path",{d:`M${_} ${u}v${p}`,stroke:m,"stroke-width":2,"stroke-dasharray":"7 4"})),o==="crash"&&e.overlaps(s,s)&&l.map(_=>a(ot,{x:_,y:e.y(s),colour:m}))]})}
function ot({x:t,y:e,colour:n}){return a("path",{d:`M${t+4} ${e-12}l-12 14h7l-3 10l12 -14h-7z`,fill:n})}var so=60,io=32,rt=8;function Xt(t){let{view:e}=t,n=[],o=new Set(t.steps.flatMap(s=>e.run.messagesAt(s).slice(0,io))),r=o.size+so;for(let s of e.run.messages){let{
sent:i,received:c=s.lost}=s;if(o.size>=r)break;i===void 0||c===void 0||!t.overlaps(i,c)||e.showsStep(i)&&e.showsStep(c)&&o.add(s)}for(let s of o){let i=ao(t,s);
i&&n.push(i)}return n}function ao(t,e){let{sent:n,received:o,lost:r}=e,s=o!==void 0?"received":r!==void 0?"lost":"pending",i=o??r,[c,l]=[n===void 0?void 0:t.x(e.
from),t.x(e.to)],u=t.laneWidth*.42,p=h=>h>t.width/2?-1:1;if(c===void 0||n===void 0){if(l===void 0||i===void 0)return;let h={x:l,y:t.y(i)},_={x:l+p(l)*u,y:h.y-46/
2};return{message:e,fate:s,from:_,to:Ne(_,h,rt)}}let m={x:c,y:t.y(n)};if(l===void 0||i===void 0||i===n){let h=l!==void 0&&l!==c;if(h&&s==="received")return{message:e,
fate:s,from:m,to:Ne(m,{x:l,y:m.y},2)};let _=h?l-Math.sign(l-c)*16:c+p(c)*u;return{message:e,fate:s,from:m,to:{x:_,y:m.y+46*.36}}}let d={x:l,y:t.y(i)};if(l!==c){
let h=Ne(m,d,s==="lost"?18:rt);return{message:e,fate:s,whole:[m,h],...co(t,m,h)}}[m.y,d.y]=[t.clamp(m.y),t.clamp(d.y)];let f={x:l-p(l)*u*1.5,y:(m.y+d.y)/2};return{
message:e,fate:s,from:m,bend:f,to:Ne(f,d,rt)}}function Ne(t,e,n){let o=n/Math.hypot(e.x-t.x,e.y-t.y);return{x:e.x-(e.x-t.x)*o,y:e.y-(e.y-t.y)*o}}function co(t,e,n){
let o=r=>({x:e.x+(n.x-e.x)*(r-e.y)/(n.y-e.y),y:r});return e.y===n.y?{from:e,to:n}:{from:o(t.clamp(e.y)),to:o(t.clamp(n.y))}}var lt=10,ut=11,Kt=6.7*lt/11,lo=3,uo=[.5,.58,.42,.66,.34,.74,.26,.82,.18,.9,.1],me={narrowed:1.5,offCentre:2,nearbyArrow:2,omittedText:12,coveredArrow:10},po=2,
at=9,fo=8,mo=6;function Jt(t,e){let n=new Fe,o=l=>n.add(l,...it(l));for(let l of t.steps){let u=t.x(t.view.run.step(l).lane);u!==void 0&&o({x:u,y:t.y(l),width:20,
height:18})}let r=new Fe;for(let l of e){o({...l.to,width:16,height:10});for(let u of go(l))r.add(u,u.from.y,u.to.y)}let s=new Map,i=(l,u)=>{let p=d=>!("arrow"in
d)||d.arrow!==l&&s.get(d.arrow)===d,m;for(let d of u){if(m&&d.cost>=m.cost)break;if(n.near(...it(d)).some(_=>p(_)&&Zt(_,d)))continue;let f=r.near(...it(d)).filter(
_=>_.arrow!==l),h=_=>new Set(f.filter(g=>bo(g,d,_)).map(g=>g.arrow)).size;d.cost+=me.coveredArrow*h(po),d.cost+=me.nearbyArrow*h(at),(!m||d.cost<m.cost)&&(m=d)}
m&&(o(m),s.set(l,m))},c=e.toSorted((l,u)=>ct(l)-ct(u));for(let l of[1,1/0])for(let u of c)i(u,ho(t,u,l));return[...s.values()]}function ct(t){let[e,n]=t.whole??
[t.from,t.to];return Math.hypot(n.x-e.x,n.y-e.y)}function ho(t,e,n){let[o,r]=e.whole??[e.from,e.to],s=Math.abs(r.y-o.y)/46,i=[1.5,2.5,1,2,3].flatMap(m=>[1-m/s,m/
s]),c=(s<=mo?uo:i).map(m=>Yt(o,e.bend,r,m)),l=Math.min(230,Math.max(Math.abs(r.x-o.x),t.laneWidth*.85)-26),u=_o(R(e.message.label),Math.floor(l/Kt)),p=[];for(let{
lines:m,cost:d}of u.slice(0,n)){let f=Math.max(...m.map(y=>y.length))*Kt+6,h=m.length*ut+2,_={x:r.x+Math.sign(r.x-o.x)*(f/2+10),y:r.y},g=s<.5&&ct(e)<f+26?[...c,
_]:c;for(let[y,v]of g.entries()){let w=Math.max(f/2,Math.min(t.width-f/2,v.x));for(let b of[0,-1,1]){let S=v.y+b*(h/2-1);if(S<h/2||S>t.height-h/2)continue;let $=d+
y/g.length+Math.abs(b)*me.offCentre;p.push({arrow:e,lines:m,x:w,y:S,width:f,height:h,cost:$})}}}return p.sort((m,d)=>m.cost-d.cost)}function _o(t,e){let n=(r,s)=>({
lines:r,cost:s+me.omittedText*(1-r.join(" ").length/t.length)}),o=(r,s)=>r.slice(0,lo).map((i,c)=>n(r.slice(0,c+1),s));return[...o(st(t.split(" ",1).join(""),e),
0),...o(st(t,e),0),...o(st(t,Math.min(e,Math.ceil(t.length*.6))),me.narrowed)]}function go(t){let e=t.bend?fo:1,n=o=>Yt(t.from,t.bend,t.to,o/e);return Array.from(
{length:e},(o,r)=>({arrow:t,from:n(r),to:n(r+1)}))}function Yt(t,e,n,o){let r=(s,i)=>({x:s.x+(i.x-s.x)*o,y:s.y+(i.y-s.y)*o});return e?r(r(t,e),r(e,n)):r(t,n)}function st(t,e){
let n=[];for(let o of t.split(" ").filter(Boolean)){let r=n.at(-1);r!==void 0&&r.length+o.length<e?n[n.length-1]=`${r} ${o}`:n.push(N(o,Math.max(e,16)))}return n}
function it({y:t,height:e}){return[t-e/2-at,t+e/2+at]}function Zt(t,e){return 2*Math.abs(t.x-e.x)<t.width+e.width&&2*Math.abs(t.y-e.y)<t.height+e.height}function bo({
from:t,to:e},n,o){let[r,s]=[e.x-t.x,e.y-t.y],[i,c]=[n.width+2*o,n.height+2*o],l={x:t.x+r/2,y:t.y+s/2,width:Math.abs(r),height:Math.abs(s)},u=Math.abs(r*(n.y-t.y)-
s*(n.x-t.x));return Zt(l,{...n,width:i,height:c})&&2*u<l.width*c+l.height*i}var Fe=class{rows=new Map;add(e,n,o){for(let r=Math.floor(n/46);r*46<=o;r+=1){let s=this.
rows.get(r)??[];this.rows.set(r,s),s.push(e)}}near(e,n){let o=[];for(let r=Math.floor(e/46);r*46<=n;r+=1)o.push(...this.rows.get(r)??[]);return o}};function Qt({frame:t,palette:e,selected:n}){let o=Xt(t),r=({message:i})=>n!==void 0&&[i.sent,i.received,i.lost].includes(n),s=({fate:i,message:c})=>i==="lost"?e.
danger:e.series(c.from);return a(T,{children:[o.map(i=>a(pt,{arrow:i,colour:s(i),width:r(i)?2.6:1.3})),Jt(t,o).map(({arrow:i,lines:c,x:l,y:u,width:p,height:m})=>a(
"g",{class:"label",transform:`translate(${l.toFixed(1)} ${(u-m/2).toFixed(1)})`,children:[a("rect",{x:(-p/2).toFixed(1),width:p.toFixed(1),height:m,rx:3,fill:e.
background,stroke:s(i),"stroke-opacity":.45}),c.map((d,f)=>a("text",{y:(f+1)*ut-1.5,"font-size":lt,"text-anchor":"middle",fill:{received:e.text,lost:e.danger,pending:e.
muted}[i.fate],children:d}))]}))]})}var yo={received:"M0 0L-9 -4L-9 4Z",lost:"M-5 -5L5 5M-5 5L5 -5",pending:"M0 0a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0 -7 0"};function pt({
arrow:t,colour:e,width:n}){let{from:o,to:r,bend:s,fate:i,message:c}=t,l=s??o,u=Math.round(Math.atan2(r.y-l.y,r.x-l.x)*180/Math.PI),[p,m,d]=[o,l,r].map(({x:f,y:h})=>`${f.
toFixed(1)} ${h.toFixed(1)}`);return a("g",{class:`message ${i}`,stroke:e,"stroke-width":n,fill:"none",children:[a("title",{children:R(c.label)}),a("path",{d:`M${p}${s?
`Q${m} `:"L"}${d}`,"stroke-dasharray":i==="received"?void 0:"4 4"}),a("path",{d:yo[i],transform:`translate(${d}) rotate(${i==="lost"?0:u})`,fill:i==="received"?
e:void 0,"stroke-width":i==="lost"?2.2:void 0})]})}function He({frame:t,palette:e,selected:n}){let{run:o,columns:r}=t.view,s=i=>{let{lane:c,kind:l}=o.step(i),[u,p]=[t.x(c),t.y(i)],m=o.faultsAt(i).some(_=>_.kind===
"crash"&&_.start===i);if(u===void 0||m)return null;let d=l==="failed"||l==="rejected",f=d?e.danger:l==="unchecked"?e.muted:e.series(c);return a("g",{stroke:f,"s\
troke-width":1.5,children:[a("circle",{cx:u,cy:p,r:d?9:i===n?7:5,fill:l!==void 0&&!d?e.background:f}),d&&a("path",{d:`M${u-4} ${p-4}l8 8m0 -8l-8 8`,stroke:e.background,
"stroke-width":2})]})};return a("g",{"font-family":Ce,"font-size":11,children:[r.map(i=>a("path",{d:`M${t.x(i)??0} 0v${t.height}`,stroke:e.series(i),"stroke-opa\
city":.35,"stroke-width":2})),a(zt,{frame:t,palette:e}),a(Qt,{frame:t,palette:e,selected:n}),t.steps.map(s)]})}function en({run:t,palette:e}){let n=C(()=>{let{messages:r,faults:s}=t,i=(u,p)=>a(pt,{arrow:{fate:u,message:{label:""},from:{x:0,y:12},to:{x:24,y:12}},colour:p,
width:1.3}),c=a("rect",{x:8,y:3,width:18,height:18,fill:e.warning,"fill-opacity":.3});return[[r.some(({received:u})=>u!==void 0),i("received",e.text),"message, \
from send to receive"],[r.some(({received:u,lost:p})=>(u??p)===void 0),i("pending",e.text),t.pendingText],[r.some(({lost:u})=>u!==void 0),i("lost",e.danger),"lo\
st, never arrives"],[s.some(({kind:u})=>u==="crash"),a(ot,{x:20,y:12,colour:e.danger}),"crash"],[s.some(({kind:u})=>u!=="crash"),c,"partition or other fault"]].
filter(([u])=>u)},[t,e]),o=t.cycleText();return a("p",{class:"legend",children:[o&&a("span",{class:"cycle",children:["\u21BB ",o]}),n.map(([,r,s])=>a("span",{children:[
a("svg",{width:34,height:24,"aria-hidden":"true",children:r}),s]})),a("span",{children:"Time runs downwards. Select a step to see its source and state."})]})}var vo=8e6,tn=6,ft=34;function nn(t,e,n){let[o,r]=E(0),[[s,i],c]=E([0,0]),l=e*46,u=Math.min(l,vo),p=l>u?(l-i)/(u-i):1;j(()=>{let _=t.current;if(!_)return;let g=()=>c(
[_.clientWidth,Math.max(46,_.clientHeight-ft)]),y=()=>r(_.scrollTop),v=new ResizeObserver(g);return v.observe(_),_.addEventListener("scroll",y),g(),()=>{v.disconnect(),
_.removeEventListener("scroll",y)}},[t]),j(()=>{let _=t.current;if(!_||i===0)return;let[g,y]=[_.scrollTop*p,n*46],v=Math.min(y,Math.max(g,y+46-i)),w=Math.abs(v-
g)>92?y-i/2:v;v!==g&&(_.scrollTop=w/p),r(_.scrollTop)},[t,n,e,p,i]);let m=Math.max(0,Math.min(o,u-i)),d=m*p,f=Math.max(0,Math.floor(d/46)-tn),h=Math.min(e,Math.
ceil((d+i)/46)+tn);return{first:f,end:h,top:m-d+f*46,height:u,viewportWidth:s}}var on=12,rn=48;function wo(t,{variable:e,path:n,action:o,before:r,after:s},i=rn){let c=(t.variables[e]?.name??"")+n,[l,u]=[r,s].map(p=>p===void 0?void 0:I(p,i));
return o==="insert"?`${c} + ${u??""}`:o==="remove"?`${c} \u2212 ${l??""}`:l===void 0?`${c} = ${u??""}`:`${c}: ${l} \u2192 ${u??""}`}function mt(t,e){let n=({variable:o,
path:r,action:s,after:i})=>{let c=t.variables[o]?.name??"";return t.channels.has(c)?5:c==="pc"?4:s!=="replace"||typeof i=="object"?3:typeof i=="string"?0:r.includes(
".")?2:t.variables[o]?.lane===void 0?1.5:1};return e.toSorted((o,r)=>n(o)-n(r))}function dt(t,e,n){let o=mt(t,n).slice(0,on),r=o.map(u=>wo(t,u)),s=e.label===void 0?
e.text?.split(`
`).slice(1).join(" "):e.text;if(s&&r.unshift(R(N(s,300))),r.length===0)for(let[u,p,m]of e.accesses?.slice(0,on)??[])r.push(`${u} ${p}: ${I(m,rn)}`);let i=e.kind&&
["failed","rejected","unchecked"].includes(e.kind)?[e.kind]:[],c=R(N(t.stepName(e),300)),l=t.sources.caption(e)?.replace(/^(.{8,40}?)[:,] .{20,}/,"$1");return{process:t.
laneName(e.lane),name:c,caption:l,tags:i,effects:r,omitted:n.length-o.length}}var Oe=class{constructor(e){this.view=e;this.cursor=e.run.cursor()}view;cache=new Map;cursor;of(e){
let n=this.cache.get(e);if(n)return n;let{run:o}=this.view,r=this.cursor.edits(e).filter(({variable:l})=>this.view.showsVariable(l)),s=!this.view.filtersVariables&&
o.messagesAt(e).length>0,i=r.filter(({variable:l})=>!s||!o.channels.has(o.variables[l]?.name??"")),c=dt(o,o.step(e),i.length>0?i:r);c.caption=So(o,e)??c.caption;
for(let{kind:l,start:u}of o.faultsAt(e)){let p=l==="other"?"fault":l;u===e&&!c.tags.includes(p)&&c.tags.push(p)}return e===o.finalStep&&["invariant","property",
"deadlock"].includes(o.outcome.kind)&&c.tags.push(o.outcome.kind==="deadlock"?"deadlock":"violation"),this.cache.set(e,c),c}};function So(t,e){let[n,...o]=t.messagesAt(
e).filter(({received:i})=>i===e);if(!n)return;let r=/^[\w-]+(?= \w+=)/.exec(n.label)?.[0]??R(N(n.label,24)),s=t.laneName(n.from);return`receives ${r}${s?` from ${s}`:
""}${o.length>0?` and ${o.length} more`:""}`}function Ie({effects:t,omitted:e},n){let o=s=>{let i=t.length-s+e;return t.slice(0,s).join(", ")+(i>0?`, ${i} more`:
"")},r=t.length;for(;r>1&&o(r).length>n;)r-=1;return o(r)}function de({process:t,name:e,caption:n,tags:o}){return[t,e+(n?`: ${n}`:""),...o.map(r=>`(${r})`)].filter(
Boolean).join(" ")}function De({summary:t,colour:e,room:n=1/0}){let{process:o,name:r,caption:s,tags:i,effects:c}=t;return a("span",{class:"step-text",children:[a("span",{class:"he\
adline",children:[i.map(l=>a(T,{children:[a("span",{class:"tag","data-tag":l,children:l})," "]})),a("b",{style:{color:e},children:o??r})," ",o!==void 0&&r," ",s&&
a("span",{class:"caption",children:s})]})," ",a("code",{class:"effects",title:c.join(`
`),children:Ie(t,n)})]})}function xo({name:t}){let e=/\([^()]{1,5}\)$/.exec(t)?.[0]??"";return a("div",{class:"lane-name",children:[a("span",{children:t.slice(0,t.length-e.length)}),e]})}
function sn({view:t,summaries:e,step:n,matches:o,palette:r,select:s}){let{run:i,rows:c,columns:l}=t,u=W(null),{first:p,end:m,top:d,height:f,viewportWidth:h}=nn(
u,c.length,Math.floor(t.row(n))),_=C(()=>new Set(o),[o]),g=new ae(t,p,m,Pe(t,h*.48)),y=Math.max(h-g.width,Math.min(380,h*.6)),v=`${y+g.width}px`,w=60+7*String(i.
steps.length).length+(i.step(1).time===void 0?0:70),b=Math.floor((y-w)/6.7),S=i.lanes.length===0,$=g.x(i.step(n).lane);j(()=>{let x=u.current;if(!x||$===void 0)
return;let[B,H]=[$-g.laneWidth/2,$+g.laneWidth/2];x.scrollLeft=Math.min(B,Math.max(x.scrollLeft,H-(h-y)))},[$,h]);let F=x=>{let{lane:B,label:H,kind:D,time:k}=i.
step(x),A=r.series(S?H:B),se=["row",_.has(x)&&"match",i.repeats(x)&&"repeats",D==="unchecked"&&"unchecked"];return a("div",{id:`step-${x+1}`,role:"option","aria\
-selected":x===n,"aria-posinset":t.row(x)+1,"aria-setsize":c.length,class:se.filter(Boolean).join(" "),style:{height:`${46}px`},onClick:()=>s(x),children:a("div",
{class:"description",style:{width:`${y}px`},children:[a("span",{class:"number",style:{minWidth:`${String(i.steps.length).length+1}ch`},children:x+1})," ",S&&a("\
span",{class:"milestone",style:{color:A}}),a(De,{summary:e.of(x),colour:A,room:b}),k!==void 0&&a("span",{class:"time",children:[k.toFixed(3)," s"]})]})},x)};return a(
"section",{class:"diagram","aria-label":S?"Timeline":"Sequence diagram",children:[a("div",{class:"scroller",ref:u,children:[a("div",{class:"heading",style:{width:v,
height:`${ft}px`},children:[a("div",{class:"description",style:{width:`${y}px`},children:[S?"Actions":"Steps"," and what they change"]}),l.map(x=>a("div",{class:"\
lane",title:i.laneName(x),style:{width:`${g.laneWidth}px`,color:r.series(x)},children:[i.lanes[x]?.group&&a("small",{children:i.lanes[x].group}),a(xo,{name:i.laneName(
x)??""})]}))]}),a("div",{class:"content",style:{width:v,height:`${f}px`},children:a("div",{class:"window",style:{top:`${d}px`},children:[a("div",{id:"steps",role:"\
listbox","aria-label":"Steps",tabIndex:0,"aria-activedescendant":g.steps.includes(n)?`step-${n+1}`:void 0,children:g.steps.map(F)}),a("svg",{class:"lanes","aria\
-hidden":"true",width:g.width,height:g.height,style:{left:`${y}px`},children:a(He,{frame:g,palette:r,selected:n})})]})})]}),a(en,{run:i,palette:r})]})}var he=typeof acquireVsCodeApi=="function"?acquireVsCodeApi():void 0,ht=new Map,ko=0;he&&window.addEventListener("message",({data:t})=>{ht.get(t?.id)?.(t?.reply),
ht.delete(t?.id)});async function an(t){let e=JSON.stringify(t);if(he){let r=ko+=1;return he.postMessage({type:"call",id:r,body:e}),new Promise(s=>ht.set(r,s))}
let o={"Content-Type":"application/json","X-Mpcal-Token":new URLSearchParams(location.search).get("token")??""};return(await fetch("/api",{method:"POST",headers:o,
body:e})).json()}function cn(t,e,n){if(he){he.postMessage({type:"save",name:t,text:n});return}let o=document.createElement("a");o.href=URL.createObjectURL(new Blob(
[n],{type:e})),o.download=t,o.click(),setTimeout(()=>URL.revokeObjectURL(o.href),6e4)}function q(t){let e=/[^\p{L}\p{N} _.,()=+/-]|(?<=direction) /gu;return N(R(t),100).replace(/\$(?=\$)|:(?=fa-)/g,"$&\u200B").replace(e,o=>`#${o.codePointAt(0)??0}\
;`)||"#32;"}function ln(t,e,[n,o]){let r=t.rows.slice(n,o),[s,...i]=(t.columns.length>0?Mo:Eo)(t,e,r);return`${[s,...i.map(c=>`    ${c}`)].join(`
`)}
`}function un({run:t,rows:e},n){let o=e.find(r=>t.repeats(r));return o!==void 0&&n.includes(o)&&n.at(-1)===e.at(-1)?o:void 0}function Mo(t,e,n){let{run:o,columns:r}=t,
s=p=>t.column(p)===void 0?void 0:`p${p??0}`,i=[...new Set([r[0],r.at(-1)])].map(s).join(","),c=["sequenceDiagram",...r.map(p=>`participant p${p} as ${q(o.laneName(
p)??"")}`)],l=un(t,n);for(let p of n){p===l&&c.push("loop forever");let[m,d]=[[],[]];for(let{label:g,from:y,to:v,sent:w,received:b,lost:S}of o.messagesAt(p)){let[
$,F]=[s(y),s(v)];if(!$||!F||(b===p&&m.push(`${$}->>${F}: ${q(g)}`),b!==void 0||w!==p))continue;let x=S===void 0||S===p?"lost":`lost in step ${S+1}`,[B,H]=S===void 0?
["--)","not received"]:["--x",x];d.push(`${$}${B}${F}: ${q(g)} (${H})`)}let f=s(o.step(p).lane),h={...e.of(p),caption:o.sources.caption(o.step(p))};f&&(h.process=
void 0);let _=`Note over ${f??i}: ${p+1}. ${q(de(h))}`;c.push(...m,_,...d);for(let{text:g,start:y}of o.faultsAt(p))g!==o.step(p).text&&c.push(`Note over ${i}: ${y===
p?"":"end of "}${q(g)}`)}l!==void 0&&c.push("end");let u=o.cycleText();return u&&c.push(`Note over ${i}: ${q(u)}`),n.includes(o.finalStep)&&c.push(`Note over ${i}\
: ${q(o.outcome.summary)}`),c}function Eo(t,e,n){let{run:o}=t,r=["flowchart TD"];for(let[l,u]of n.entries()){let p=e.of(u),m=[`${u+1}. ${de(p)}`,...p.effects.slice(
0,3)].map(q).join("<br>");r.push(`s${u}["Step ${m}"]`),l>0&&r.push(`s${n[l-1]??0} --> s${u}`)}let[s,i,c]=[un(t,n),n.at(-1)??0,o.cycleText()];return s!==void 0&&
r.push(`s${i} -. forever .-> s${s}`),c&&r.push(`s${i} -.- cycle(["${q(c)}"])`),n.includes(o.finalStep)&&r.push(`s${o.finalStep} --- outcome(["${q(o.outcome.summary)}\
"])`),r}var re=16,We=72;function pn(t,e,[n,o],r){let{run:s,columns:i}=t,c=new ae(t,n,o,Pe(t,510)),l=re+(String(s.steps.length).length+2)*6.7+12,u=i.length>0?480:760,p=Math.
round(l+u),m=s.cycleText(),[d,f]=[p+c.width+re,We+c.height+re+(m?20:0)],h=(w,b)=>N(R(w),Math.floor(b/6.7)),_=R(`${s.document.title}: ${s.outcome.summary}`),g=w=>{
let b=e.of(w),{lane:S,label:$}=s.step(w),F=c.y(w),x=r.series(s.lanes.length>0?S:$),B=s.repeats(w)?r.cycle:b.tags.length>0&&!b.tags.includes("unchecked")&&r.danger;
return a("g",{children:[B&&a("rect",{y:F-46/2,width:d,height:46,fill:B,"fill-opacity":.08}),a("text",{x:l-20,y:F+4,"text-anchor":"end",fill:r.muted,children:w+1}),
a("circle",{cx:l-10,cy:F,r:3,fill:x}),a("text",{x:l,y:F-4,fill:x,"font-weight":"bold",children:h(de(b),u)}),a("text",{x:l,y:F+12,fill:r.text,children:h(Ie(b,u/6.7-
1),u)})]})},y=document.createElement("div");le(a("svg",{width:d,height:f,viewBox:`0 0 ${d} ${f}`,role:"img","font-family":Ce,"font-size":11,children:[a("title",
{children:_}),a("rect",{width:d,height:f,rx:8,fill:r.background}),a("text",{x:re,y:30,"font-size":15,"font-weight":"bold",fill:s.hasFailed?r.danger:r.text,children:h(
_,(d-2*re)*11/15)}),i.map(w=>a("text",{x:p+(c.x(w)??0),y:We-10,"text-anchor":"middle","font-weight":"bold",fill:r.series(w),children:h(s.laneName(w)??"",c.laneWidth)})),
a("g",{transform:`translate(0 ${We})`,children:c.steps.map(g)}),a("svg",{x:p,y:We,width:c.width,height:c.height,children:a(He,{frame:c,palette:r})}),m&&a("text",
{x:re,y:f-re,fill:r.cycle,"font-weight":"bold",children:m})]}),y);let v=new XMLSerializer().serializeToString(y.firstChild??y);return le(null,y),`${v}
`}var $o=1e3,Ao=400,Ro=5e4;function fn({view:t,summaries:e,step:n,palette:o}){let[r,s]=E(""),{rows:i,run:c}=t,l=d=>{let f=Math.max(0,Math.min(Math.floor(t.row(n)-
d/2+.5),i.length-d));return[f,Math.min(i.length,f+d)]},u=([d,f],h,_,g)=>{let y=c.document.title.replace(/^.*[/\\]|\.tla$/g,"").replace(/[^\w-]+/g,"-").slice(0,60);
cn(`${y||"run"}.${h}`,_,g),s(f-d<i.length?`Exported steps ${(i[d]??0)+1} to ${(i[f-1]??0)+1}.`:"")},p=()=>{let d=l($o);u(d,"svg","image/svg+xml",pn(t,e,d,o))},m=d=>{
let f=ln(t,e,l(d));f.length>Ro&&d>1?m(Math.floor(d*.7)):u(l(d),"mmd","text/plain",f)};return a(T,{children:[a("output",{"aria-label":"Export",class:"muted",children:r}),
a("button",{onClick:p,children:"Export SVG"}),a("button",{onClick:()=>m(Ao),children:"Export Mermaid"})]})}function V({count:t,item:e,batch:n=50,pinned:o=[]}){let[r,s]=E(n),i=Array.from({length:Math.min(t,r)},(u,p)=>p),c=[...o].filter(u=>u>=r&&u<t).sort((u,p)=>u-p).slice(
0,n),l=t-i.length-c.length;return a(T,{children:[i.map(e),l>0&&a("li",{children:a("button",{class:"link",onClick:()=>s(r*3),children:[l.toLocaleString("en")," m\
ore\u2026"]})}),c.map(e)]})}function Y({title:t,heading:e="h3",isCollapsed:n,children:o}){let[r,s]=E(),i=r??!n;return a("section",{"aria-label":t,children:[a(e,{children:a("button",{class:"\
disclosure","aria-expanded":i,onClick:()=>s(!i),children:t})}),i&&o]})}var To="archetype assert await call either else elsif end goto if macro mapping or print procedure process return skip then when while with yield CASE CHOOSE DO\
MAIN ELSE ENABLED EXCEPT FALSE IF IN LET OTHER SUBSET THEN TRUE UNCHANGED UNION",Lo=new RegExp(String.raw`(\\\*.*|\(\*.*?(?:\*\)|$))|("(?:[^"\\]|\\.)*"?)|(?<![\\.])\b(${To.
replaceAll(" ","|")})\b`,"g"),Co=2e3;function Ve(t){let e=R(N(t,Co)),n=[],o=0;for(let{0:r,1:s,2:i,index:c}of e.matchAll(Lo))n.push(e.slice(o,c),a("span",{class:s?
"comment":i?"string":"keyword",children:r})),o=c+r.length;return[...n,e.slice(o)]}var mn=25,Po=120,dn=24;function No(t,e,n){let o=Array.from(t),r=Math.max(0,t.search(/\S/)),s=n.filter(({kind:c})=>c==="culprit"||c==="transfer").map(({span:[,c,
l,u,p]})=>({start:Math.max(r,c===e?l-1:0),end:Math.max(r,u===e?p-1:o.length)})),i=[0,...new Set(s.flatMap(({start:c,end:l})=>[c,l]))].sort((c,l)=>c-l);return i.
map((c,l)=>({piece:o.slice(c,i[l+1]).join(""),isMarked:l>0&&s.some(({start:u,end:p})=>u<=c&&c<p)}))}function Be({sources:t,source:e,heading:n,ranges:o,markers:r}){
let[s,i]=E([]),c=t.lines(e),l=new Set;for(let[b,S]of[...o,...s])for(let $=Math.max(1,b);$<=Math.min(S,c.length,b+Po);$+=1)l.add($);let u=[...l].sort((b,S)=>b-S),
p=b=>c[b-1]??"",m=u.flatMap(b=>/[^ ]/.exec(p(b))?.index??[]),[d,f]=[Math.min(...m),Math.max(...m)],h=f-d>dn?dn/2/(f-d):1,_=b=>b.replace(/^ +/,({length:S})=>" ".
repeat(Math.max(0,Math.round((S-d)*h)))),g=(b,S)=>a("button",{class:"link",onClick:()=>i([...s,b]),children:S}),[y=1,v=c.length]=[u[0],u.at(-1)],w=(b,S)=>{let $=r.
filter(({span:k})=>k[0]===e&&k[1]<=b&&b<=k[3]),F=["culprit","taken","transfer","entered"].find(k=>$.some(A=>A.kind===k))??"",x=r.flatMap(({span:k,note:A})=>k[0]===
e&&A?.line===b?[A]:[]),B=new Map(x.map(k=>[k.title??k.text,k.text])),H=$.some(({span:k,isFocus:A})=>A&&k[1]===b),D=b-(u[S-1]??b-1)-1;return a(T,{children:[D>0&&
a("div",{class:"fold",children:g([b-D,b],`\u22EF ${D} ${D===1?"line":"lines"}`)}),a("div",{class:`code ${F}${H?" focus":""}`,children:[a("span",{class:"number",
children:b}),a("code",{children:[No(p(b),b,$).map(({piece:k,isMarked:A},se)=>{let vt=Ve(se===0?_(k):k);return A?a("mark",{children:vt}):vt}),[...B].map(([k,A])=>a(
"span",{class:A==="FALSE"?"note false":"note",title:N(k,2e3),children:N(A,60)}))]})]})]})};return a("figure",{class:"excerpt",children:[a("figcaption",{children:[
a("span",{children:[a("b",{children:n})," ",t.name(e),":",y]}),y>1&&g([y-mn,y],"more above"),v<c.length&&g([v,v+mn],"more below")]}),u.map(w)]})}var _t=24,Fo=200;function hn({run:t,index:e}){let{sources:n}=t,o=t.step(e),r=[...Ho(n,o),...Oo(t,e)],s=r.find(({isFocus:p})=>p)??r.find(({kind:p})=>p==="transfe\
r");s&&(s.isFocus=!0);let i=Wo(n,n.body(o),r),c=p=>{let m=i[p];return m&&a("li",{children:a(Be,{sources:n,markers:r,...m})},`${m.source} ${m.ranges.join()}`)},l=i.
flatMap(({hasFocus:p},m)=>p?[m]:[]),u=W(null);return j(()=>{let p=u.current;if(!p)return;p.scrollTop=0;let m=p.querySelector(".focus"),{top:d,bottom:f,height:h}=p.
getBoundingClientRect(),_=m?.getBoundingClientRect();if(!_||_.bottom<=f)return;let g=m?.closest(".excerpt")?.getBoundingClientRect().top??-1/0;p.scrollTop=(_.bottom-
g<=h?g:_.top-h/2)-d},[o]),a("ul",{class:"source",ref:u,children:a(V,{count:i.length,item:c,batch:8,pinned:l})})}function Ho(t,e){let n=(e.branches??[]).slice(0,
Fo).flatMap(l=>{let u=t.span(l.span);return u?[{branch:l,span:u}]:[]}),o=n.map(({branch:l,span:u})=>{let p=Do(t,l,u);if(l.condition===l.span)return{span:u,note:p,
kind:"tested"};let m=d=>!d.branch.text.startsWith("with ")&&X(u,d.span)&&!X(d.span,u);return{span:u,note:p,kind:n.some(m)?"entered":"taken"}}),r=t.span(e.span),
s=e.kind==="failed"?"failed here":"blocked here";r&&o.push({span:r,kind:"culprit",note:{line:r[1],text:s}});let i=o.filter(({span:l,kind:u},p)=>u!=="tested"&&!n[p]?.
branch.text.startsWith("with ")&&!Ue(t.definition(l)??{})),c=r?o.at(-1):Io(t,i)??o.find(({kind:l})=>l==="taken");return c&&(c.isFocus=!0),o}function Oo(t,e){let n=t.
messagesAt(e),o=(i,c)=>[...new Set(c)].flatMap(l=>{let u=t.sources.span(l);return u?[{span:u,kind:"transfer",note:{line:u[1],text:i}}]:[]}),r=n.filter(({received:i})=>i===
e).map(({receiveSpan:i})=>i),s=n.filter(({sent:i})=>i===e).map(({sendSpan:i})=>i);return[...o("receives",r),...o("sends",s)]}function Io(t,e){let n=[];for(let r of e){
let[s,i,,c]=r.span,l=t.definition(r.span)?.heading.split(/\s+/).at(-1)??"",u=n.findLast(m=>X(m.arm.span,r.span)||m.words.has(l)),p=new Set(t.lines(s).slice(i-1,
c).join(" ").match(/\w+/g));n.push({arm:r,words:p,depth:u?u.depth+1:n.at(-1)?.depth??0})}let o=Math.max(...n.map(({depth:r})=>r));return n.find(({depth:r})=>r===
o)?.arm}function Do(t,{text:e,condition:n},o){let r=t.span(n);if(r)return{line:r[3],text:e.slice(e.lastIndexOf(" ")+1),title:e};let s=_n(t,o);return{line:e.startsWith(
"either")&&/\b(either|or)\s*\{?\s*$/.test(t.lines(o[0])[s-1]??"")?s:o[1],text:e}}function _n(t,[e,n]){let o=n-1;for(;/^\s*\\\*/.test(t.lines(e)[o-1]??"");)o-=1;
return o}function Wo(t,e,n){let o=new Map;if(e){let r=e[3]-e[1]>=_t&&n.some(({span:s,kind:i})=>i!=="transfer"&&X(e,s));o.set("body",{source:e[0],ranges:[[e[1],r?
e[1]+1:t.endOfSection(e)]]})}for(let r of n){let{span:s,note:i,isFocus:c}=r,l=X(e,s),u=l?void 0:t.definition(s),p=l?"body":`${s[0]} ${u?.line??s[1]}`,m=o.get(p)??
{source:s[0],heading:u?.heading,ranges:[]};if(o.set(p,m),m.hasFocus||=c,m.ranges.push(Vo(t,r)),i&&m.ranges.push([i.line,i.line]),u&&!Ue(m)){let d=s[3]-u.line<_t;
m.ranges.push([u.line,d?s[3]:u.line])}}return[...o.values()].sort((r,s)=>Number(Ue(r))-Number(Ue(s)))}function Ue({heading:t}){return t?.startsWith("mapping")??
!1}function Vo(t,{span:e,kind:n}){let[,o,,r]=e;return[_n(t,e),n==="entered"&&r-o>=_t?o:r]}var gn=44,gt=160;function U({name:t,value:e,marks:n,isOpen:o}){let[r,s]=E(),i=e===void 0?"unknown":I(e,gt),c=J(e)?.length,l=!!n&&n.children.size+n.removed.length>
0,u=l||(c===void 0?i.length>=gt:i.length>gn),p=u&&(r??(l||!!o)),m=n?.action?"ins":"span",d=a(T,{children:[t&&a("span",{class:"name",children:t})," ",n?.before!==
void 0&&a(T,{children:[a("del",{children:I(n.before,gn)})," \u2192"," "]}),p?a("span",{class:"muted",children:Uo(e)}):a(m,{class:"value",children:i})]});return a(
"li",{class:n?n.action??"modified":void 0,children:[u?a("button",{class:"disclosure line","aria-expanded":p,onClick:()=>s(!p),children:d}):a("div",{class:"line",
children:d}),p&&e!==void 0&&(c===void 0?a("pre",{children:I(e)}):a(Bo,{value:e,marks:n}))]})}function Bo({value:t,marks:e}){let n=r=>{let s=ne(t)?"":Ae(t,r).replace(
/^\./,"");return a(U,{name:s,value:$e(t,r),marks:e?.children.get(r)},s||r)},o=r=>{let s=e?.removed[r]??"",[i,c]=z(t)?s:[void 0,s];return a("li",{class:"remove",
children:a("div",{class:"line",children:[i!==void 0&&a("span",{class:"name",children:fe(i).replace(/^\./,"")})," \u2212"," ",a("del",{children:I(c,gt)})]})})};return a(
"ul",{children:[a(V,{count:e?.removed.length??0,item:o}),a(V,{count:J(t)?.length??0,item:n,pinned:e?.children.keys()})]})}function Uo(t){let e=J(t)?.length;if(e===
void 0)return"";let[n,o]=z(t)?typeof t.map[0]?.[0]=="string"?["record","field"]:["function","key"]:[ne(t)?"set":"sequence","element"];return e===0?`empty ${n}`:
`${n} with ${e.toLocaleString("en")} ${o}${e===1?"":"s"}`}function bn({view:t,cursor:e,actor:n}){let{run:o}=t,r=C(()=>{let u=new Map([void 0,...t.lanes].map(m=>[m,[]]));for(let[m,{lane:d}]of o.variables.entries())t.showsVariable(
m)&&u.get(d)?.push(m);return[...u].filter(([,m])=>m.length>0).sort(([m],[d])=>+(d===n)-+(m===n))},[o,t,n]),s=e.marks().children,i=u=>a(U,{name:o.variables[u]?.name??
"",value:e.state[u],marks:s.get(u)},u),c=u=>{let[p,m=[]]=r[u]??[];if(o.lanes.length===0)return m.map(i);let d=p===void 0||m.length<=6||m.some(f=>s.has(f));return a(
Go,{name:o.laneName(p)??"Global variables",isOpen:d,children:m.map(i)},p??-1)},l=r.flatMap(([,u],p)=>u.some(m=>s.has(m))?[p]:[]);return a("ul",{class:"tree",children:a(
V,{count:r.length,item:c,pinned:l})})}function Go({name:t,isOpen:e,children:n}){let[o,r]=E(),s=o??e;return a("li",{children:[a("button",{class:"disclosure line \
group","aria-expanded":s,onClick:()=>r(!s),children:t}),s&&a("ul",{children:n})]})}function yn({run:t,step:e,select:n}){let o=(c,l)=>a("button",{class:"link",onClick:()=>n(l),children:[c," in step ",l+1]}),r=({from:c,sent:l,received:u,lost:p})=>l===
void 0?c===void 0?"sender unknown":"in transit from the start":l!==e?o("sent",l):u!==void 0?o("received",u):p===void 0?t.pendingText:p!==e?o("lost",p):t.isLogged?
"never arrives: a later message to the same recipient got through, but this one did not":"never arrives: the network lost it, or had no room for it",s=t.messagesAt(
e),i=c=>{let l=s[c];if(!l)return null;let u=l.sent===e,p=t.laneName(u?l.to:l.from);return a("li",{children:[u?"Sends":l.received===e?"Receives":"Loses"," ",a("c\
ode",{children:R(l.label)}),p!==void 0&&` ${u?"to":"from"} ${p}`," ",a("span",{class:"other-end",children:["(",r(l),")"]}),l.value!==void 0&&a("ul",{class:"tree",
children:a(U,{name:l.channel??"",value:l.value})})]})};return a("ul",{class:"traffic",children:a(V,{count:s.length,item:i})})}var qo=60,vn=6;function Ge({run:t}){let{sources:e,outcome:n}=t,{summary:o,details:r=[],explanation:s=[]}=n,i=t.cycleText(),c=s.flatMap(({span:d})=>{let f=e.span(
d);return f?[f]:[]}),l=c.at(-1),u=n.span===t.step(t.finalStep).span?l:e.span(n.span)??l,p=o.length>qo;if(r.length+s.length===0&&!i&&!u&&!p)return null;let m=c.slice(
c.length>1?1:0).findLast(d=>X(u,d));return a("div",{class:t.hasFailed?"explanation failed":"explanation",children:a(Y,{heading:"h2",title:t.hasFailed?"What went\
 wrong":"Details",children:[p&&a("p",{children:a("b",{children:o})}),i&&a("p",{children:i}),u&&a(wn,{sources:e,definition:u,culprit:m}),l&&l!==m&&a(wn,{sources:e,
definition:l,culprit:l}),a(jo,{path:s}),r.map(d=>a("pre",{children:R(d)}))]})})}function wn({sources:t,definition:e,culprit:n}){let[o,r,,s]=e,i=r;for(;/^\s*\\\*|==\s*$/.
test(t.lines(o)[i-2]??"");)i-=1;let[,c,,l]=s-r>=vn&&n?n:e,u=[[i,r],[c,Math.min(l,c+vn-1)]];return a(Be,{sources:t,source:o,ranges:u,markers:n?[{span:n,kind:"cul\
prit"}]:[]})}function jo({path:t}){let[e,n]=E(!1),o=t.at(-1);if(!o)return null;let r=new Map(t.flatMap(({bindings:i=[]})=>i)),s=e?t:[{...o,bindings:[...r]}];return a(
T,{children:[a("ol",{class:"conjuncts","aria-label":"From the invariant to its false part",children:s.map(({text:i,holds:c,bindings:l=[]})=>a("li",{children:[a(
"code",{children:Ve(i)})," ",a("span",{class:"truth",children:["is ",c?"TRUE":"FALSE"]}),a("ul",{class:"tree",children:l.map(([u,p])=>a(U,{name:`${u} =`,value:p}))})]}))}),
t.length>1&&a("button",{class:"link","aria-expanded":e,onClick:()=>n(!e),children:e?"Show only the false part":"Show how the invariant leads to this"})]})}var Sn=new Map([["failed","This step fails."],["rejected","The model cannot take this recorded step."],["unchecked","This step was recorded after the mismatch, \
and was not checked."]]);function xn({view:t,step:e,select:n}){let{run:o}=t,r=C(()=>o.cursor(),[o]),s=mt(o,r.edits(e)).filter(({variable:h})=>t.showsVariable(h)),
i=o.step(e),{accesses:c=[],kind:l=""}=i,u=o.sources.caption(i),p=i.label===void 0&&!i.text?.includes(`
`)?void 0:i.text,m=o.faults.filter(({start:h,end:_=1/0})=>h<=e&&e<=_),d=!!o.sources.body(i)||i.span!==void 0||!!i.branches?.length,f=h=>{let[_,g,y]=c[h]??[];return a(
U,{name:`${_??""} ${g??""}`,value:y})};return a("aside",{class:"inspector","aria-label":"Selected step",children:[a("div",{class:"details",tabIndex:0,children:[
e===o.finalStep&&a(Ge,{run:o}),a("h2",{children:["Step ",e+1,": ",o.laneName(i.lane)," ",a("code",{children:R(o.stepName(i))})]}),u&&a("p",{class:"caption",children:[
u,"."]}),!t.showsStep(e)&&a("p",{class:"muted",children:"The filters hide this step in the diagram."}),Sn.has(l)&&a("p",{class:l==="unchecked"?"muted":"problem",
children:Sn.get(l)}),p&&a("pre",{class:"reason",children:R(p)}),m.slice(-10).map(h=>a("p",{class:"fault",children:[R(h.text),h.start<e&&` (since step ${h.start+
1})`]})),o.messagesAt(e).length>0&&a(Y,{title:"Messages",children:a(yn,{run:o,step:e,select:n})}),s.length>0&&a(Y,{title:"Changes",children:a("ul",{class:"tree",
children:a(V,{count:s.length,item:h=>s[h]&&a(zo,{run:o,edit:s[h]}),batch:12})})}),c.length>0&&a(Y,{title:"Reads and writes",isCollapsed:s.length>0,children:a("u\
l",{class:"tree",children:a(V,{count:c.length,item:f})})}),o.variables.length>0&&a(Y,{title:"State",children:a(bn,{view:t,cursor:r,actor:i.lane})})]}),d&&a(Y,{title:"\
Source",children:a(hn,{run:o,index:e})})]})}function zo({run:t,edit:{variable:e,path:n,action:o,before:r,after:s}}){let i=(t.variables[e]?.name??"")+n;if(o==="r\
emove")return a("li",{class:"remove",children:a("div",{class:"line",children:[a("span",{class:"name",children:[i," \u2212"]})," ",a("del",{children:I(r??"",160)})]})});
let c={action:o,before:r,children:new Map,removed:[]};return a(U,{name:o==="insert"?`${i} +`:i,value:s,marks:c})}var Xo=3e3;function kn({session:t,step:e}){let[n,o]=E({expression:""}),[r,s]=E(),i=W(void 0),c=W(Promise.resolve());return G(()=>{if(s(n.expression?"evaluating":
void 0),!n.expression)return;let l=!0,u=async()=>{if(i.current===n)return"paused";let p=performance.now(),m=await t.evaluate(e,n.expression);return performance.
now()-p>Xo&&(i.current=n),m};return c.current=c.current.then(async()=>{let p=l?await u():void 0;l&&s(p)}),()=>l=!1},[n,e,t.live.revision]),a("div",{class:"evalu\
ator",children:[a("input",{type:"text","aria-label":"Expression",placeholder:`Evaluate a TLA+ expression in the state of step ${e+1}, and press Enter`,spellcheck:!1,
onKeyDown:({key:l,currentTarget:u})=>{l==="Enter"&&o({expression:u.value.trim()})}}),a("div",{role:"status","aria-label":"Value",children:[r==="evaluating"&&a("\
p",{class:"working",children:"Evaluating\u2026"}),r==="paused"&&a("p",{class:"muted",children:"This expression is slow. Press Enter in its field to evaluate it \
in this state."}),typeof r=="object"&&("error"in r?a("pre",{class:"problem",children:r.error}):a("ul",{class:"tree",children:a(U,{name:`${n.expression} =`,value:r.
value,isOpen:!0})}))]})]})}function Mn({run:t,step:e,session:n,palette:o}){let{choices:r=[],moreChoices:s,diagnostics:i,notice:c}=n.live,l=C(()=>t.cursor(),[t]),u=t.steps.length-1,p=m=>{let d=r[m]??
{},f=l.preview(u,d.changes??[],_=>dt(t,d,_));u<0&&(f.name=`Initial state ${m+1}`),f.caption??=d.branches?.map(({text:_})=>_).join("; ");let h=({detail:_})=>{_<=
1&&n.take(m)};return a("li",{children:a("button",{"aria-disabled":n.isBusy,onClick:h,children:a(De,{summary:f,colour:o.series(d.lane??d.label)})})})};return a("\
section",{class:"live","aria-label":"Explore",children:[a("div",{class:"controls",children:[a("h2",{children:u<0?"Pick an initial state":`Pick step ${u+2}`}),a(
"span",{role:"status","aria-label":"Progress",children:n.isBusy&&a("span",{class:"working",children:"Computing the next steps\u2026"})}),e<u&&a("button",{onClick:()=>n.
back(e),children:["Go back to step ",e+1]}),a("button",{disabled:u<0,onClick:n.undo,children:"Undo"})]}),a("div",{role:"alert",children:[n.problem&&a("p",{class:"\
problem",children:n.problem}),i&&a("pre",{class:"problem",children:i}),c&&a("p",{class:"muted",children:c})]}),a("ul",{class:"choices","aria-label":"Enabled ste\
ps",children:a(V,{count:r.length,item:p})}),r.length===0&&a("p",{class:"muted",children:"No step is enabled."}),!!s&&a("p",{class:"muted",children:[s.toLocaleString(
"en")," more are enabled, but not listed."]}),u>=0&&a(kn,{session:n,step:e})]})}var Ko=500,$n="The server does not answer. Is `mpcal-build explore` still running?";async function En(t){return await an(t).catch(()=>{})??{error:$n}}function An(t,e){
let n=location.protocol==="file:"?void 0:t.document.live,[o,r]=E(),[s,i]=E(!1),c=W(n?.revision),l=async(m,d)=>{let f=await En({...m,revision:d});d===c.current&&
("error"in f?r(f.error):"unchanged"in f?r(h=>h===$n?void 0:h):(c.current=f.live?.revision,r(void 0),e(new ie(f))))};if(G(()=>{if(!n)return;let m=!1,d=setInterval(
()=>{m||(m=!0,l({op:"poll"},c.current).finally(()=>m=!1))},Ko);return()=>clearInterval(d)},[]),!n)return;let u=m=>{s||(i(!0),l(m,n.revision).finally(()=>i(!1)))},
p=m=>u({op:"back",step:m});return{live:n,problem:o,isBusy:s,take:m=>u({op:"take",choice:m}),back:p,undo:()=>{let m=t.steps.filter(({kind:d})=>d!=="failed").length;
m>0&&p(m-2)},evaluate:(m,d)=>En({op:"evaluate",step:m,expression:d})}}function Rn(t,e){return new Set(t.filter(n=>e.some(o=>o.name===n)))}var Jo=6;function Yo({lanes:t,steps:e,messages:n,faults:o}){if(t.length<=Jo||e.length<=1)return()=>!0;
let r=new Set(o.flatMap(s=>s.lanes??[]));for(let{lane:s}of e)r.add(s);for(let{to:s}of n)r.add(s);return s=>r.has(s)}var qe=class{constructor(e,n){this.run=e;let o=Rn(
n.processes,e.lanes);this.variableNames=Rn(n.variables,e.variables);let r=Yo(e);this.columns=e.lanes.flatMap(({name:s},i)=>(o.size>0?o.has(s):r(i))?[i]:[]),this.
lanes=o.size>0?this.columns:[...e.lanes.keys()],this.columnOfLane=new Map(this.columns.map((s,i)=>[s,i])),this.rowOfStep=new Float64Array(e.steps.length);for(let[
s,{lane:i,changes:c}]of e.steps.entries()){let l=e.faultsAt(s).flatMap(({start:d,lanes:f=[]})=>d===s?f:[]),u=i===void 0||[i,...l].some(d=>this.columnOfLane.has(
d)),p=this.variableNames.size===0||c?.some(([d])=>this.showsVariable(d)),m=s===0||s===e.finalStep&&e.hasFailed||u&&p;this.rowOfStep[s]=m?this.rows.push(s)-1:this.
rows.length-.5}}run;rows=[];columns;lanes;columnOfLane;rowOfStep;variableNames;get filtersVariables(){return this.variableNames.size>0}row(e){return this.rowOfStep[e]??
this.rows.length-.5}column(e){return e===void 0?void 0:this.columnOfLane.get(e)}showsStep(e){return Number.isInteger(this.row(e))}showsVariable(e){return!this.filtersVariables||
this.variableNames.has(this.run.variables[e]?.name??"")}move(e,n){let o=(n>0?Math.floor:Math.ceil)(this.row(e))+n;return this.rows[Math.max(0,Math.min(this.rows.
length-1,o))]??e}};var Tn=new WeakMap;function Zo(t){let e=t.cursor();return t.steps.map((n,o)=>{let r=[t.laneName(n.lane),t.stepName(n),n.kind,n.text,t.sources.caption(n)];for(let{
text:s}of n.branches??[])r.push(s);for(let{variable:s,path:i,before:c,after:l}of e.edits(o))r.push(`${t.variables[s]?.name??""}${i}:`,I(l??c??""));for(let[,s,i]of n.
accesses??[])r.push(s,I(i));for(let{label:s,value:i,lost:c}of t.messagesAt(o))r.push(s,i===void 0?"":I(i),c===o?"lost":"");for(let{kind:s,text:i}of t.faultsAt(o))
r.push(s,i);return r.join(" ").toLowerCase()})}function Ln(t,e){let n=e.toLowerCase().split(/\s+/).filter(Boolean);if(n.length===0)return[];let o=Tn.get(t.run)??
Zo(t.run);return Tn.set(t.run,o),t.rows.filter(r=>n.every(s=>o[r]?.includes(s)))}function _e(t,e,n){return n>0?t.find(o=>o>e)??t[0]:t.findLast(o=>o<e)??t.at(-1)}function Cn({run:t,select:e,children:n}){let{title:o,origin:r,facts:s=[]}=t.document,{summary:i,kind:c}=t.outcome;return a("header",{class:t.hasFailed?"failed":
c,children:[a("div",{class:"verdict",children:[a("h1",{title:i,children:[a("span",{class:"title",children:[o,":"]})," ",i]}),t.hasFailed&&t.steps.length>0&&a("b\
utton",{class:"link",onClick:()=>e(t.finalStep),children:["at step ",t.finalStep+1]}),a("dl",{class:"facts",children:[["from",r],...s].map(([l,u])=>a("div",{children:[
a("dt",{children:l})," ",a("dd",{children:u})]}))})]}),a("div",{class:"actions",children:n})]})}var Qo=new Map([["ArrowDown","\u2193"],["ArrowUp","\u2191"],["ArrowLeft","\u2190"],["ArrowRight","\u2192"]]);function Pn({dialog:t,shortcuts:e}){return a("dialo\
g",{ref:t,"aria-labelledby":"help-title",children:[a("h2",{id:"help-title",children:"Keyboard shortcuts"}),a("table",{children:e.map(({keys:n,description:o})=>a(
"tr",{children:[a("th",{scope:"row",children:n.map(r=>a("kbd",{children:Qo.get(r)??r}))}),a("td",{children:o})]}))}),a("button",{onClick:({currentTarget:n})=>n.
closest("dialog")?.close(),children:"Close"})]})}var er=/^(Arrow|Page|Home$|End$)/;function Nn(t){j(()=>{let e=n=>{let o=n.target instanceof Element?n.target:document.body;if(n.ctrlKey||n.metaKey||n.altKey||o.
closest("input:not([type=checkbox]), dialog")||er.test(n.key)&&o.closest(".inspector, .live, .menu"))return;let r=t.find(({keys:s})=>s.includes(n.key));r&&(n.preventDefault(),
r.action())};return addEventListener("keydown",e),()=>removeEventListener("keydown",e)})}function Fn(){let t=new URLSearchParams(location.hash.slice(1)),e=Number(t.get("step"));return{step:Number.isInteger(e)&&e>0?e-1:void 0,processes:t.getAll("proc\
ess"),variables:t.getAll("variable"),query:t.get("search")??""}}function tr({step:t,processes:e,variables:n,query:o}){let r=new URLSearchParams;t!==void 0&&r.set(
"step",String(t+1));for(let i of e)r.append("process",i);for(let i of n)r.append("variable",i);o&&r.set("search",o);let s=new URL(location.href);s.hash=r.toString();
try{history.replaceState(null,"",s)}catch{}}var nr=100;function Hn(){let[t,e]=E(Fn);return G(()=>{let n=()=>e(Fn());return addEventListener("hashchange",n),()=>removeEventListener(
"hashchange",n)},[]),G(()=>{let n=location.hash,o=setTimeout(()=>{location.hash===n&&tr(t)},nr);return()=>clearTimeout(o)},[t]),[t,n=>e(o=>({...o,...n}))]}var je=15;function On(t,e,n,o){let{run:r,rows:s}=t,i=u=>r.step(u).lane===r.step(e).lane,c=r.messagesAt(e);return[[["ArrowDown","j"],"Next step",()=>t.move(e,1)],
[["ArrowUp","k"],"Previous step",()=>t.move(e,-1)],[["PageDown"],`${je} steps forward`,()=>t.move(e,je)],[["PageUp"],`${je} steps back`,()=>t.move(e,-je)],[["Ho\
me"],"First step",()=>s[0]],[["End"],"Last step",()=>s.at(-1)],[["J"],"Next step of the same process",()=>s.find(u=>u>e&&i(u))],[["K"],"Previous step of the sam\
e process",()=>s.findLast(u=>u<e&&i(u))],[["ArrowLeft"],"The step that sent the received message",()=>c.find(({received:u})=>u===e)?.sent],[["ArrowRight"],"The \
step that receives the sent message",()=>c.find(({sent:u,received:p})=>u===e&&p!==void 0)?.received],[["f"],"The failure",()=>r.finalStep],[["n"],"Next match",()=>_e(
n,e,1)],[["N"],"Previous match",()=>_e(n,e,-1)]].map(([u,p,m])=>({keys:u,description:p,action:()=>o(m()??e)}))}var In=8,bt=matchMedia("(prefers-color-scheme: dark)");function Dn(){let t=document.body.dataset.vscodeThemeKind;return t?!t.endsWith("light"):bt.matches}function or(t){
document.documentElement.dataset.theme=t?"dark":"light";let e=getComputedStyle(document.documentElement),n=s=>e.getPropertyValue(`--${s}`).trim(),o=Array.from({
length:In},(s,i)=>n(`series-${i}`)),r=n("muted");return{background:n("background"),text:n("text"),muted:r,rule:n("rule"),accent:n("accent"),danger:n("danger"),warning:n(
"warning"),cycle:n("cycle"),series:s=>s===void 0?r:o[s%In]??r}}function Wn(){let[t,e]=E(Dn);return G(()=>{let n=()=>e(Dn()),o=new MutationObserver(n);return o.observe(
document.body,{attributeFilter:["data-vscode-theme-kind"]}),bt.addEventListener("change",n),()=>{o.disconnect(),bt.removeEventListener("change",n)}},[]),{palette:C(
()=>or(t),[t]),isDark:t,toggle:()=>e(!t)}}function yt({title:t,hint:e,names:n,chosen:o,choose:r}){let s=W(null);G(()=>{let l=({target:u})=>{s.current&&!s.current.contains(u)&&(s.current.open=!1)};return addEventListener(
"pointerdown",l),()=>removeEventListener("pointerdown",l)},[]);let i=({key:l})=>{l!=="Escape"||!s.current||(s.current.open=!1,s.current.querySelector("summary")?.
focus())},c=l=>r(o.includes(l)?o.filter(u=>u!==l):[...o,l]);return n.length===0?null:a("details",{class:"menu",ref:s,onKeyDown:i,children:[a("summary",{class:o.
length>0?"active":"",children:[t,": ",o.length>0?`${o.length} of ${n.length}`:"all"]}),a("div",{role:"group","aria-label":t,children:[a("p",{class:"muted",children:e}),
n.map(l=>a("label",{children:[a("input",{type:"checkbox",checked:o.includes(l),onChange:()=>c(l)})," ",l]}))]})]})}function Vn({view:t,step:e,selection:n,matches:o,searchBox:r,update:s}){let{run:i}=t,c=C(()=>[...new Set(i.variables.map(({name:f})=>f))].sort(),[i]),l=n.processes.
length+n.variables.length>0,u=o.indexOf(e)+1,p=`${o.length.toLocaleString("en")} ${o.length===1?"match":"matches"}`,m=f=>{f.key==="Enter"&&s({step:_e(o,e,f.shiftKey?
-1:1)??e}),(f.key==="Enter"||f.key==="Escape")&&f.preventDefault(),f.key==="Escape"&&document.getElementById("steps")?.focus()},d=f=>{Number.isInteger(f)&&s({step:Math.
max(1,Math.min(i.steps.length,f))-1})};return a("nav",{class:"toolbar","aria-label":"Steps and filters",children:[a("button",{"aria-label":"Previous step",onClick:()=>s(
{step:t.move(e,-1)}),children:"\u2191"}),a("button",{"aria-label":"Next step",onClick:()=>s({step:t.move(e,1)}),children:"\u2193"}),a("label",{children:["Step",
" ",a("input",{type:"number",min:1,max:i.steps.length,value:e+1,onChange:({currentTarget:f})=>d(f.valueAsNumber)},i.steps.length)," ","of ",i.steps.length.toLocaleString(
"en")]}),a(yt,{title:"Processes",hint:"Show only the steps of:",names:i.lanes.map(({name:f})=>f),chosen:n.processes,choose:f=>s({processes:f})}),a(yt,{title:"Va\
riables",hint:"Show only the steps that change:",names:c,chosen:n.variables,choose:f=>s({variables:f})}),l&&a("button",{onClick:()=>s({processes:[],variables:[]}),
children:["Clear filters (",(i.steps.length-t.rows.length).toLocaleString("en")," hidden)"]}),a("input",{type:"search",ref:r,"aria-label":"Search",placeholder:"\
Search labels, values and messages",value:n.query,onInput:({currentTarget:f})=>s({query:f.value}),onKeyDown:m}),a("output",{"aria-label":"Matches",class:"muted",
children:n.query.trim()&&(u>0?`${u.toLocaleString("en")} of ${p}`:p)})]})}function Bn({initial:t}){let[e,n]=E(t),[o,r]=Hn(),{processes:s,variables:i,query:c}=o,{palette:l,isDark:u,toggle:p}=Wn(),m=C(()=>new qe(e,{processes:s,variables:i}),
[e,s,i]),d=C(()=>new Oe(m),[m]),f=C(()=>Ln(m,c),[m,c]),h=Math.min(o.step??e.finalStep,e.steps.length-1),_=$=>r({step:$}),g=An(e,$=>{n($),r({step:void 0})}),y=W(
null),v=W(null),w=()=>v.current?.showModal(),b=[...On(m,h,f,_),{keys:["/"],description:"Search",action:()=>y.current?.focus()},...g?[{keys:["u"],description:"Un\
do the last step",action:g.undo}]:[],{keys:["t"],description:"Switch the theme",action:p},{keys:["?"],description:"This list",action:w}];Nn(b);let S=e.steps.length>
0;return a(T,{children:[a(Cn,{run:e,select:_,children:[S&&a(fn,{view:m,summaries:d,step:h,palette:l}),a("button",{onClick:p,children:u?"Light theme":"Dark theme"}),
S&&a("button",{onClick:w,children:"Keys"})]}),S&&a(Vn,{view:m,step:h,selection:o,matches:f,searchBox:y,update:r}),a("main",{children:[(S||g)&&a("div",{class:"ru\
n",children:[S&&a(sn,{view:m,summaries:d,step:h,matches:f,palette:l,select:_}),g&&a(Mn,{run:e,step:h,session:g,palette:l})]}),S&&a(xn,{view:m,step:h,select:_}),
!S&&!g&&a("div",{class:"details",children:[a(Ge,{run:e}),a("p",{class:"muted",children:"There are no steps to show."})]})]}),a(Pn,{dialog:v,shortcuts:b})]})}function rr(){let t=C(()=>new ie(JSON.parse(document.getElementById("run")?.textContent??"")),[]);return a(Bn,{initial:t})}function sr(){let[t]=Bt();return t?a(
"p",{role:"alert",class:"problem",children:["This run cannot be shown: ",t instanceof Error?t.message:"unknown error"]}):a(rr,{})}le(a(sr,{}),document.getElementById(
"app")??document.body);})();
